import EventModel
import Foundation
import Logging
import MemoryPorts
import NIOCore
import NIOPosix
import SansIO
import TestSupport
import Testing

@testable import AWSWire
@testable import NodeSupport

/// No caller can push the records of another out of the audit log (docs/reference/audit-log.md).
@Suite struct AuditSharesTests {
    private let folder: String
    private var path: String { folder + "/audit.jsonl" }

    init() throws { folder = try TemporaryFolders.make("busbar-shares").path }

    /// A record of an account, of an operator or of a stranger. All name the victim as their recipient.
    private static func line(by writer: String, _ name: String, padding: Int = 0) -> [UInt8] {
        var record = AuditRecord(time: .zero, source: "test", name: name)
        record.recipient = AccountID("111122223333")
        record.parameters = ["padding": .string(String(repeating: "x", count: padding))]
        if writer == "stranger" { record.actor = .unknown(accessKeyID: name) }
        var json = record.json
        if AccountID(writer) != nil, let place = json.members.firstIndex(where: { $0.key == "userIdentity" }) {
            json.members[place].value = .object(["type": "Root", "accountId": .string(writer)])
        }
        return JSONValue.object(json).bytes + [0x0A]
    }

    /// The files, the oldest first.
    private func files() throws -> [Data] {
        try FileManager.default.contentsOfDirectory(atPath: folder).sorted(by: >).map {
            try Data(contentsOf: URL(fileURLWithPath: "\(folder)/\($0)"))
        }
    }

    private func names() throws -> [String] {
        try files().flatMap { $0.split(separator: 0x0A) }.compactMap {
            try JSONValue(parsing: Array($0)).object?["eventName"]?.string
        }
    }

    @Test(arguments: [1, 2, 4], ["444455556666", "stranger"])
    func aFloodEvictsOnlyItsOwnRecords(count: Int, flooder: String) throws {
        let open = { RotatingFile(path, maximumBytes: 16_000, count: count) }
        try open().append([Self.line(by: "111122223333", "victim"), Self.line(by: "operator", "operator")])
        // The node restarts between bursts, each of which is larger than a file.
        for burst in 0..<4 {
            try open().append((0..<50).map { Self.line(by: flooder, "\(burst * 50 + $0)", padding: $0 % 2 * 900) })
        }
        let (files, names) = (try files(), try names())
        #expect(files.count == count && files.allSatisfy { $0.count <= 16_000 })
        #expect(names.prefix(2) == ["victim", "operator"])
        let flood = names.dropFirst(2).map { Int($0) }
        #expect((5..<100).contains(flood.count) && flood == Array(200 - flood.count..<200))
        #expect(
            try FileManager.default.attributesOfItem(atPath: count == 1 ? path : "\(path).\(count - 1)")[
                .posixPermissions
            ] as? Int == 0o600
        )
    }

    @Test func writersAboveTheirShareKeepEqualParts() {
        let writers = ["111122223333", "444455556666", "777788889999"]
        let lines = zip(writers, [2, 30, 90]).flatMap { writer, count in
            (10..<10 + count).map { Self.line(by: writer, "\($0)") }
        }
        var kept: [[UInt8]] = []
        AuditShares.select(from: lines, within: lines[0].count * 22) { kept.append($0) }
        #expect(kept == Array(lines[..<2] + lines[22..<32] + lines[112...]))
    }

    @Test func aBurstDropsOnlyItsOwnRecordsFromTheBuffer() async throws {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let lost = loop.makePromise(of: UInt64.self)
        loop.execute { [path] in
            let log = Logger(label: "") { _ in SwiftLogNoOpLogHandler() }
            let file = AuditFile(
                RotatingFile(path, maximumBytes: 64 << 20, count: 2),
                eventLoop: loop,
                clock: VirtualShard(),
                log: log
            )
            // No write completes within this turn of the loop.
            let large = Self.line(by: "444455556666", "flood", padding: 60_000)
            for number in 0..<160 {
                file.write(large, completion: nil)
                file.write(Self.line(by: "111122223333", "\(number)"), completion: nil)
            }
            file.close { lost.succeed(file.counters.lost) }
        }
        let (count, names) = (try await lost.futureResult.get(), try names())
        #expect(names.compactMap { Int($0) } == Array(0..<160))
        #expect(count > 0 && names.count + Int(count) == 320)
    }
}
