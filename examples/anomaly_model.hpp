// Braid, Apache-2.0.
//
// Written by anomaly_train.py: what each of a sensor's last steps says of its next one, the newest first.
#pragma once

namespace anomaly {
inline constexpr double kWeights[] = {-0.2945, 0.1231, 0.3157, 0.3380, 0.2656, 0.1403, 0.0158, -0.0489};
}
