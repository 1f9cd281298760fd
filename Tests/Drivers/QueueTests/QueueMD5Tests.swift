import Checksums
import Queues
import SansIO
import Testing

@testable import QueuesAPI

@Suite struct QueueMD5Tests {
    /// RFC 1321, appendix A.5.
    @Test(arguments: [
        ("", "d41d8cd98f00b204e9800998ecf8427e"),
        ("a", "0cc175b9c0f1b6a831c399e269772661"),
        ("abc", "900150983cd24fb0d6963f7d28e17f72"),
        ("message digest", "f96b697d7cb7938d525a2f31aaf161d0"),
        ("abcdefghijklmnopqrstuvwxyz", "c3fcd3d76192e4007dfb496cca67e13b"),
        ("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789", "d174ab98d277d9f5a5611c2c9f419d9f"),
        (
            "12345678901234567890123456789012345678901234567890123456789012345678901234567890",
            "57edf4a22be3c955ac49da2e2107b67a"
        ),
        // spec: control §13.5
        ("h\u{E9}llo", "be50e8478cf24ff3595bc7307fb91b50"),
    ])
    func digestsText(text: String, digest: String) {
        #expect(MD5.hexDigest(of: Array(text.utf8)) == digest)
        #expect(ReferenceMD5.hex(text.utf8) == digest)
    }

    @Test(arguments: MD5.kernels)
    func everyKernelAgreesWithTheReference(kernel: Int32) {
        var generator = SeededGenerator(seed: 5)
        // Every length around the limits of the padding, and some that outlast the other lanes.
        let samples = (Array(0...200) + [1_200, 1_201, 5_000]).map { length in
            let message = (0..<length).map { _ in UInt8(truncatingIfNeeded: generator.next()) }
            return (message: message, digest: ReferenceMD5.hex(message))
        }
        for batch in [samples] + (0..<200).map({ Array(samples.shuffled(using: &generator).prefix($0 % 35)) }) {
            #expect(MD5.hexDigests(of: batch.map(\.message), kernel: kernel) == batch.map(\.digest))
        }
    }

    @Test func digestsAttributes() {
        // spec: control §13.5
        func md5(_ attributes: [MessageAttribute]) -> String? { QueueMessageAttributes.md5(attributes) }
        #expect(
            md5([MessageAttribute(name: "Foo", dataType: "String", value: .text("Bar"))])
                == "ae7155c6026991b6d54b11589678bf9c"
        )
        #expect(
            md5([MessageAttribute(name: "MyAttribute", dataType: "String", value: .text("foobar"))])
                == "adb59cd4678ea5a855436b949cd07ab6"
        )
        #expect(
            md5([
                MessageAttribute(name: "n", dataType: "Number.int", value: .text("42")),
                MessageAttribute(name: "b", dataType: "Binary", value: .binary([0x00, 0x01, 0xFF])),
            ]) == "add0326652e50cfcbf1f4066c99be1c4"
        )
        #expect(md5([]) == nil)
    }
}
