# JSON lines in a container, with a shared access signature.
name: azure-blob
type: azure-blob
from: {topics: [sensors]}
url: https://plant.blob.core.windows.net/lake
secret: ${env:SIGNATURE}
path: ${topic}/day=%Y-%m-%d
