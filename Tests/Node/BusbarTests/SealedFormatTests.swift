import Testing

@testable import NodeCluster
@testable import NodeSettings

/// Sealed bytes of released versions: identity files and other nodes must keep opening.
@Suite struct SealedFormatTests {
    @Test func anIdentityFilesSecretOpens() throws {
        let key = try SealingKey(hexadecimal: String(repeating: "0f", count: 32))
        let sealed = "AertCYcRXK/JKtLkWeK1tQ4IT2ot43pgq5Z6b0xmiziigHUCGLR5A7HWVwH/ffWLNHNHoSctW4aAzEqUpd0cPbObrXqh"
        let secret = try key.open(sealed, keyID: "AKIAIOSFODNN7EXAMPLE")
        #expect(secret == "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY")
        #expect(try key.seal(secret, keyID: "AKIAIOSFODNN7EXAMPLE").utf8.count == sealed.utf8.count)
    }

    @Test func anotherNodesDatagramOpens() throws {
        let sealer = try #require(GossipSealer(try GossipKeyRing(String(repeating: "01", count: 32))))
        var datagram: [UInt8] = [
            0xa1, 0x7a, 0x21, 0xa4, 0x37, 0xb2, 0x7f, 0xce, 0xda, 0x58, 0xf9, 0xfc, 0x00, 0x00, 0x00, 0x01, 0x34, 0xc1,
            0x39, 0xc7, 0x17, 0xb8, 0x75, 0xcb, 0x3f, 0x0e, 0xe3, 0xf4, 0x39, 0x95, 0xa1, 0x8a, 0x98, 0xf7, 0x81, 0x13,
            0x93,
        ]
        #expect(sealer.open(&datagram))
        #expect(datagram == Array("alive".utf8))
        var sealed = Array("alive".utf8)
        sealer.seal(&sealed)
        #expect(sealed.count == 37 && sealed.starts(with: [0xa1, 0x7a, 0x21, 0xa4]))
    }
}
