import SansIO
import TLS
import TestSupport
import Testing

@testable import Backups
@testable import Offsite

struct RepositoryFuzzTests {
    private func mutated(_ original: [UInt8], _ random: inout SeededGenerator) -> [UInt8] {
        var bytes = original
        let position = Int.random(in: 0..<bytes.count, using: &random)
        let end = min(position + 8, bytes.count)
        switch Int.random(in: 0..<5, using: &random) {
        case 0: bytes.removeLast(bytes.count - position)
        case 1: bytes.insert(UInt8.random(in: 0...255, using: &random), at: position)
        case 2: bytes.replaceSubrange(position..<end, with: repeatElement(0xFF, count: end - position))
        case 3: bytes.replaceSubrange(position..<end, with: repeatElement(0x66, count: end - position))
        default: bytes[position] ^= 1 << UInt8.random(in: 0..<8, using: &random)
        }
        return bytes
    }

    /// Whatever a parser accepts, it writes again unchanged.
    @Test(arguments: TestScale.seeds(2, long: 100)) func parsersAcceptOnlyWhatCanBeWritten(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        let rig = try RepositoryRig()
        let (manifest, batch) = (try rig.checkpoint().manifest, rig.work(2))
        let name = try #require(ChangesName(try rig.upload(batch), of: .first))
        let child = Incarnation(epoch: 1, id: 1)
        let record = IncarnationRecord(incarnation: child, branch: rig.point, time: rig.time(1), succession: [1, 2])
        let parsers: [([UInt8], ([UInt8]) -> [UInt8]?)] = [
            (manifest.encoded, { CheckpointManifest($0)?.encoded }),
            (batch.encoded, { ChangeBatch($0, named: name)?.encoded }),
            (record.encoded, { IncarnationRecord($0, of: child)?.encoded }),
        ]
        let packed = rig.repository.sealer.pack(batch.encoded + batch.encoded)
        for _ in 1...300 {
            for (original, rewrite) in parsers {
                let bytes = mutated(original, &random)
                #expect(rewrite(original) == original && rewrite(bytes) ?? bytes == bytes)
            }
            #expect(rig.repository.sealer.unpack(mutated(packed, &random))?.count ?? 0 <= ObjectSealer.contentBytes)
            let original = try #require(rig.names("/").randomElement(using: &random))
            let text = String(decoding: mutated(Array(original.utf8), &random), as: UTF8.self)
            let parsed = [
                KeyName(text)?.text, ChangesName(text, of: .first)?.text, CheckpointName(text, of: .first)?.text,
                PieceName(text, of: .first)?.text(.first),
            ]
            #expect(parsed.allSatisfy { $0 ?? text == text })
        }
    }

    /// With any one object damaged, a restore is complete, or names a time that it can restore.
    @Test(arguments: TestScale.seeds(2, long: 50)) func noDamageIsRestoredSilently(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        let rig = try RepositoryRig()
        for round in 0..<4 {
            if round == 1 { try rig.promote(Incarnation(epoch: 1, id: 1), from: rig.point) }
            if round == 2 { rig.restart() }
            try rig.checkpoint()
            try rig.run(2)
            try rig.run(1)
        }
        // Nothing proves that the very last object has existed.
        let last = try rig.idle(60)
        let intact = rig.bucket.objects
        for name in rig.names("/") {
            let original = try #require(intact[name])
            let bytes = mutated(original, &random)
            for replacement in [bytes, nil] where replacement != original && (replacement != nil || name != last) {
                rig.bucket.objects = intact
                rig.bucket.objects[name] = replacement
                if replacement != nil { #expect(try rig.repository.verify().damage.map(\.object) == [name]) }
                do {
                    #expect(try rig.reached() == rig.point, "\(name)")
                } catch let damage as RepositoryDamage {
                    let time = try #require(damage.lastRestorable, "\(name)")
                    #expect(try rig.reached(until: time).time == time, "\(name)")
                }
            }
        }
    }
}
