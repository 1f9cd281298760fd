import NodeSettings
import Testing

@testable import NodeSupport

/// How a new image of the process learns of the open sockets.
@Suite("KeptSocketsTests")
struct KeptSocketsTests {
    @Test func theSocketsAreFoundByTheirAddresses() {
        var kept = KeptSockets()
        kept.add(7, host: "10.0.0.1", port: 443)
        kept.add(12, host: "::1", port: 9090)
        let read = KeptSockets(kept.text)
        #expect(read == kept)
        #expect(read.descriptors == [7, 12])
        #expect(read[.init(host: "10.0.0.1", port: 443)] == 7)
        #expect(read[.init(host: "::1", port: 9090)] == 12)
        #expect(read[.init(host: "10.0.0.1", port: 444)] == nil)
    }

    @Test(arguments: ["", "x", "7", "=a:1", "1=a:1", "-4=a:1"]) func otherTextsHaveNoSockets(_ text: String) {
        #expect(KeptSockets(text) == KeptSockets())
    }
}
