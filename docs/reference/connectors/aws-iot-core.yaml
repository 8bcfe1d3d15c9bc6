# Passes readings on to AWS IoT Core. The certificate's policy has to let the clients braid-* connect.
name: to-aws
type: aws-iot-core
from: {topics: [sensors]}
servers: abc123-ats.iot.eu-west-1.amazonaws.com:8883
tls: {certificate: /etc/braid/site.pem, key: /etc/braid/site.key}
