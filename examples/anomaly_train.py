#!/usr/bin/env python3
# Braid, Apache-2.0.
#
# Fits the model of anomaly.cpp, by least squares, to made-up sensors that swing slowly and are noisy. Put readings of
# your own into `sensors`.
#
#   python3 anomaly_train.py > anomaly_model.hpp
import math
import random

STEPS = 8


def sensors(dice):
    for _ in range(200):
        period, phase, noise = dice.uniform(40, 400), dice.uniform(0, 7), dice.uniform(0.005, 0.05)
        yield [math.sin(phase + 2 * math.pi * n / period) + dice.gauss(0, noise) for n in range(300)]


# The normal equations, each with its right side behind it.
rows = [[0.0] * (STEPS + 1) for _ in range(STEPS)]
for readings in sensors(random.Random(1)):
    steps = [after - before for before, after in zip(readings, readings[1:])]
    for n in range(STEPS, len(steps)):
        sample = [*reversed(steps[n - STEPS:n]), steps[n]]
        for row, factor in zip(rows, sample):
            row[:] = [total + factor * each for total, each in zip(row, sample)]
for i, pivot in enumerate(rows):
    pivot[:] = [each / pivot[i] for each in pivot]
    for row in rows[:i] + rows[i + 1:]:
        row[:] = [each - row[i] * other for each, other in zip(row, pivot)]

print(f"""// Braid, Apache-2.0.
//
// Written by anomaly_train.py: what each of a sensor's last steps says of its next one, the newest first.
#pragma once

namespace anomaly {{
inline constexpr double kWeights[] = {{{", ".join(f"{row[-1]:.4f}" for row in rows)}}};
}}""")
