import MQTT
import Testing

@Suite struct BrokerURLTests {
    @Test(arguments: [
        ("mqtt://Broker.local", "mqtt://broker.local:1883"), ("MQTTS://broker/", "mqtts://broker:8883"),
        ("mqtts://10.0.0.1:80", "mqtts://10.0.0.1:80"), ("mqtt://[::1]", "mqtt://[::1]:1883"),
        ("mqtts://[FD00::1]:443", "mqtts://[fd00::1]:443"),
    ])
    func urlsHaveOneCanonicalForm(text: String, canonical: String) {
        #expect(BrokerURL(text)?.description == canonical)
        #expect(BrokerURL(text) == BrokerURL(canonical))
    }

    @Test(arguments: [
        "", "broker", "http://broker", "mqtt:/broker", "mqtt://", "mqtt://user:secret@broker", "mqtt://broker/topic",
        "mqtt://broker?a", "mqtt://broker#a", "mqtt://broker:", "mqtt://broker:0", "mqtt://broker:65536", "mqtt://a b",
        "mqtt://[::1", "mqtt://::1", "mqtt://bröker",
    ])
    func otherTextsAreRefused(text: String) { #expect(BrokerURL(text) == nil) }
}
