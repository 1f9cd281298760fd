import Checksums
import SansIO
import Testing

@Suite struct SHA256LanesTests {
    @Test(arguments: SHA256Lanes.kernels)
    func digestsKnownTexts(kernel: Int32) {
        let texts = ["", "abc", "abcdbcdecdefdefgefghfghighijhijkijkljklmklmnlmnomnopnopq"]
        #expect(
            SHA256Lanes.digests(of: texts.map { Array($0.utf8) }, kernel: kernel).map { Hexadecimal.text($0) } == [
                "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855",
                "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad",
                "248d6a61d20638b8e5c026930c3e6039a33ce45964ff2167f6ecedd419db06c1",
            ]
        )
    }

    @Test(arguments: SHA256Lanes.kernels)
    func aDigestDoesNotDependOnTheOtherLanes(kernel: Int32) {
        // Every length around the limits of the padding, and some that outlast the other lanes.
        let messages = (Array(0...200) + [1_200, 5_000]).map { length in
            (0..<length).map { UInt8(truncatingIfNeeded: $0 * 7 + length) }
        }
        let digests = SHA256Lanes.digests(of: messages, kernel: kernel)
        // The digest of all digests, from Python's hashlib.
        #expect(
            Hexadecimal.text(SHA256Lanes.digests(of: [digests.flatMap { $0 }], kernel: kernel)[0])
                == "85bd142e23a392b41b427e0f402af5e6a322af6dfc8c41211747ddbdc0a9ec75"
        )
        var generator = SeededGenerator(seed: 5)
        for round in 0..<100 {
            let batch = messages.indices.shuffled(using: &generator).prefix(round % 20)
            #expect(SHA256Lanes.digests(of: batch.map { messages[$0] }, kernel: kernel) == batch.map { digests[$0] })
        }
    }
}
