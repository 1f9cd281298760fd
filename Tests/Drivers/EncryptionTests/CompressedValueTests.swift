import Compression
import SansIO
import StorePorts
import TLS
import Testing

@testable import Encryption

@Suite struct CompressedValueTests {
    private let values = ValueCipher(OpenSSLCipher(), storeKey: Array(0..<32), compressor: ZstdCompressor())
    private let location = ValueLocation.parked(DeliveryRef(event: 1, target: 2))

    private func text(_ count: Int) -> [UInt8] { (0..<count).map { UInt8(97 + $0 % 7) } }

    @Test(arguments: [0, 4_095, 4_096, 1 << 20]) func onlyLargePayloadsShrink(count: Int) throws {
        let value = try values.encrypt(text(count), at: location, under: .node)
        #expect((value.count < count) == (count >= 4_096))
        #expect(value.plaintextCount == count)
        #expect(try values.decrypt(value, at: location).bytes == text(count))
    }

    @Test func noiseAndConfigurationKeepTheirSize() throws {
        let noise = try values.encrypt(text(8_192), at: .configuration("k"), under: .node)
        #expect(noise.count == 8_192 + StoredPayload.overhead)
        let value = try values.encrypt(Array(noise.suffix(8_192)), at: location, under: .node)
        #expect(value.count == noise.count)
    }

    @Test func everyChangeAndTruncationIsDetected() throws {
        let value = try values.encrypt(text(8_192), at: location, under: .node)
        for index in value.indices {
            var altered = value
            altered[index] ^= 1
            #expect(throws: CipherFailure.self) { try values.decrypt(altered, at: location) }
            #expect(throws: CipherFailure.self) { try values.decrypt(Array(value[..<index]), at: location) }
        }
    }

    @Test func aRowSharesACompressedEvent() throws {
        let (event, time) = (text(8_192), Timestamp(milliseconds: 1))
        let stored = try values.encrypt(event, at: .intake(target: 2, acceptedAt: time), under: .node)
        let recent = RecentAppends.Event(acceptedAt: time, plaintext: event, ciphertext: stored)
        let row = text(5_000) + event
        let value = try #require(try values.encrypt(row, at: location, under: .node, sharing: recent)).bytes
        #expect(value.plaintextCount == row.count)
        #expect(try values.decrypt(value, at: location).bytes == row)
    }
}
