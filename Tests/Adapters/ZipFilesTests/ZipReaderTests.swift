import Foundation
import SansIO
import Testing
import ZipFiles

@Suite struct ZipReaderTests {
    /// Builds an uncompressed zip. An entry is `NAME` for a file, or `NAME>TARGET` for a link.
    private func zip(_ entries: [String], mode: Int = 0o100_644, extra: [UInt8] = [], localExtra: [UInt8] = [])
        -> [UInt8]
    {
        func fields(_ size: Int, _ values: Int...) -> [UInt8] {
            values.flatMap { value in (0..<size).map { UInt8(truncatingIfNeeded: value >> (8 * $0)) } }
        }
        var (files, directory) = ([UInt8](), [UInt8]())
        for entry in entries {
            let parts = entry.utf8.split(separator: UInt8(ascii: ">")).map { Array($0) }
            let (name, content) = (parts[0], parts.count > 1 ? parts[1] : Array("content".utf8))
            var sum = UInt32.max
            for byte in content {
                sum ^= UInt32(byte)
                for _ in 0..<8 { sum = sum & 1 == 0 ? sum >> 1 : (sum >> 1) ^ 0xEDB8_8320 }
            }
            let common =
                fields(2, 20, 0x800, 0, 0, 33) + fields(4, Int(~sum), content.count, content.count)
                + fields(2, name.count)
            let place = fields(4, (parts.count > 1 ? 0o120_777 : mode) << 16, files.count)
            directory += [
                fields(2, 0x4B50, 0x0201, 0x0314), common, fields(2, extra.count, 0, 0, 0), place, name, extra,
            ].joined()
            files += [fields(2, 0x4B50, 0x0403), common, fields(2, localExtra.count), name, localExtra, content]
                .joined()
        }
        let end =
            fields(2, 0x4B50, 0x0605, 0, 0, entries.count, entries.count) + fields(4, directory.count, files.count)
        return files + directory + end + [0, 0]
    }

    @Test(arguments: [
        ("../x", "leaves the folder"), ("/x", "leaves the folder"), ("a/../../x", "leaves the folder"),
        ("..\\x", "leaves the folder"), ("../\u{301}x", "leaves the folder"), ("l>/x l/y", "inside a file or a link"),
        ("a>. a/l>..", "inside a file or a link"), ("a/l>.. a>.", "occurs twice"), ("x ./x", "occurs twice"),
        (".", "not the name of a file"), ("", "empty"), (String(repeating: "x", count: 256), "too long"),
    ])
    func unsafeEntriesAreRefused(entries: String, reason: String) {
        let fault = ZipReader.fault(in: zip(entries.split(separator: " ").map(String.init)))
        #expect(fault?.contains(reason) == true, "\(fault ?? "accepted")")
    }

    @Test func linksThatLeaveTheFolderAreLeftOut() throws {
        let root = FileManager.default.temporaryDirectory.path + "/zip-\(UUID())"
        defer { try? FileManager.default.removeItem(atPath: root) }
        let bytes = zip(["absolute>/usr/bin/python3", "up>..", "d/./l>../../x", "a>.", "through>a/..", "file"])
        #expect(ZipReader.fault(in: bytes) == nil)
        try ZipReader.unpack(bytes, into: root)
        #expect(try FileManager.default.contentsOfDirectory(atPath: root).sorted() == ["a", "d", "file"])
        #expect(try FileManager.default.contentsOfDirectory(atPath: root + "/d").isEmpty)
    }

    @Test func contentsAreVerified() {
        var bytes = zip(["a", "b"])
        #expect(ZipReader.fault(in: bytes, limit: 14) == nil)
        #expect(ZipReader.fault(in: bytes, limit: 13)?.contains("exceeds the limit") == true)
        #expect(ZipReader.fault(in: zip(["pipe"], mode: 0o010_644))?.contains("neither") == true)
        bytes[33] ^= 1
        #expect(ZipReader.fault(in: bytes)?.contains(#""a" is corrupt"#) == true)
    }

    @Test func repeatedEndRecordsAreRefusedBeforeTheirDirectoriesAreLoaded() {
        let sound = zip(["a", "b"])
        let repeated = sound + repeatElement(sound.suffix(22), count: 2_900).joined()
        #expect(ZipReader.fault(in: repeated) == "it has more than 4 end records")
        var stray = Array(sound.suffix(22))
        stray.replaceSubrange(8..<12, with: [255, 255, 255, 255])
        stray[16] += 1
        #expect(
            ZipReader.fault(in: sound + repeatElement(stray, count: 100).joined())?.contains("100000 files") == true
        )
    }

    @Test func zipsInsideAZipAreAccepted() {
        let inner = Array(repeatElement(zip(["inner"]), count: 20).joined())
        let field: [UInt8] = [0x77, 0x77, UInt8(inner.count & 255), UInt8(inner.count >> 8)] + inner
        #expect(ZipReader.fault(in: zip(["a", "b"], localExtra: field)) == nil)
    }

    @Test func extraFieldsAreLimited() {
        func fields(_ count: Int) -> [UInt8] { Array(repeatElement([0x77, 0x77, 0, 0], count: count).joined()) }
        #expect(ZipReader.fault(in: zip(["a"], extra: fields(64))) == nil)
        #expect(ZipReader.fault(in: zip(["a"], extra: fields(65)))?.contains("extra fields") == true)
        let many = zip((0..<7_900).map { "\($0)" }, extra: fields(64))
        #expect(ZipReader.fault(in: many)?.contains("extra fields") == true)
        // Only a second directory makes libzip read the local headers, where tools put padding.
        let padded = zip(["a"], localExtra: fields(1_000))
        #expect(ZipReader.fault(in: padded) == nil)
        #expect(ZipReader.fault(in: padded + zip([]))?.contains("extra fields") == true)
    }

    @Test func aMutatedZipIsRefusedOrUnpacksInsideItsFolder() throws {
        let files = FileManager.default
        let root = files.temporaryDirectory.path + "/zip-\(UUID())"
        try files.createDirectory(atPath: root, withIntermediateDirectories: true)
        defer { try? files.removeItem(atPath: root) }
        let sound = zip(["./", "lib\\tool", "bin/run>../lib/tool", "lib/"], mode: 0o104_700)
        try ZipReader.unpack(sound, into: root + "/code")
        #expect(try String(contentsOfFile: root + "/code/bin/run", encoding: .utf8) == "content")
        #expect(try files.attributesOfItem(atPath: root + "/code/lib/tool")[.posixPermissions] as? Int == 0o555)
        var random = SeededGenerator(seed: 1)
        for _ in 0..<500 {
            var bytes = sound
            for _ in 0..<3 { bytes[.random(in: bytes.indices, using: &random)] = .random(in: 0...255, using: &random) }
            guard ZipReader.fault(in: bytes) == nil else { continue }
            try files.removeItem(atPath: root + "/code")
            try ZipReader.unpack(bytes, into: root + "/code")
            #expect(try files.contentsOfDirectory(atPath: root) == ["code"])
        }
    }
}
