import Foundation
import SansIO
import TLS
import Testing

@testable import Backups
@testable import Offsite
@testable import RootKeys

struct RepositoryFormatTests {
    /// Names and bytes in format 1. Another implementation has made them from the description in store-formats.md.
    private static let fixture = """
        keys/0000000000000001-0000000000000002-e3e0f619b66508ed-0000018bcfe56800-93e81a3ebe130f20
        =
        7b226b65794964223a226964222c22686f6c646572223a2266696c65222c22726f6f744b6579223a226669727374222c226369706865
        7274657874223a2263222c2274696d65223a2274227d

        incarnations/0000000000000001-0000000000000002
        =
        42424f0100000065b2354ba71aa0ccaf0ad1a6b82a413cecf8c7c4eef08aa6b1c10c2ec97ff205a104cbc313722f1d3a48e5443726fc
        391db8d1df63197f8c13b9f0acbdb0efd0bdb3c247125f4ad9f4aa9178bc4a86cdc1c220eaa57abedff47eb1ad0c8a

        0000000000000001-0000000000000002/files/ecefa4306cc1b083-5da34649675a1898-0000000000000001-0000000000000039
        =
        42424f0100000039888082970b0654491345c1c6179cb7f0e364070dc88e2de1723627a6a814b191c09fa8bbce987f03676fae5669b6
        8c2f02

        0000000000000001-0000000000000002/checkpoints/0000000000000001-0000018bcfe56800-0000000000000005-00000000000
        00006-0000000000000007
        =
        42424f0100000068074ddfd0f126af24325c2c52b2db2f2f3caf46ba4b228eb7f49b1a48de96becea8382b21a04d7a8ccfe0ecf8db3c
        2ab7f703139471678c98854839df3fafedeaa3b8a55ed71e326645b5c30cdd02c0e077bad0047ad73c7982e6cb415f07ae42

        0000000000000001-0000000000000002/changes/0000000000000005-0000000000000007-0000018bcfe56be8-000000000000000
        6-0000000000000009-0000000000000000
        =
        42424f01000000430a60f146746cb45c6347671408ba8dc5acec067d1bc204f36e5d65568721a9c40cfd5101db2a86ecf6d56c6c9dcf
        6e28d3c56987f5281333b02b0c

        0000000000000001-0000000000000002/changes/0000000000000005-0000000000000008-0000018bcfe56fd0-000000000000000
        7-0000000000000009-0000000000000000
        =
        42424f0100000051b995fa6cef6e604202784de47900c46572abdaeb7a3183b22fe9a61001ba5b2114157db451932fae7f906ce387ab
        e3da2e937bc4739061f1e640317c460d2a75f882f8780ad6c80249
        """

    private let owner = Incarnation(epoch: 1, id: 2)
    private let objects: [String: [UInt8]]

    init() throws {
        let pairs = try Self.fixture.components(separatedBy: "\n\n").map { text in
            let parts = text.filter { $0 != "\n" }.split(separator: "=")
            return (String(parts[0]), try #require(Hexadecimal.bytes(parts[1])))
        }
        objects = Dictionary(uniqueKeysWithValues: pairs)
    }

    @Test func formatOneIsRestored() throws {
        let rig = try RepositoryRig()
        rig.bucket.objects = objects
        #expect(try Repository.open(rig.bucket) { _ in RepositoryRig.key }.key == RepositoryRig.key)
        let outcome = try rig.restore()
        #expect(outcome.files == ["rocksdb/a": Array("table".utf8)])
        #expect(outcome.changes.map(\.bytes) == [Array("one".utf8), [UInt8](repeating: 0x78, count: 200)])
        #expect(outcome.chain.point == RecoveryPoint(incarnation: owner, stream: 5, index: 8, time: rig.time(2)))
        let branch = RecoveryPoint(incarnation: .first, stream: 3, index: 4, time: rig.time(-1))
        let record = IncarnationRecord(incarnation: owner, branch: branch, time: rig.time(0), succession: [7])
        #expect(try rig.repository.incarnations(above: .first) == [record])
    }

    /// Only for content that does not shrink, because the versions of zstd differ in their output.
    @Test func theSameBytesAreWritten() throws {
        let rig = try RepositoryRig()
        rig.bucket.objects = [:]
        rig.point = RecoveryPoint(incarnation: owner, stream: 5, index: 6, time: rig.time(0))
        try rig.repository.put(rig.wrapped, of: owner, now: rig.time(0))
        let manifest = try rig.checkpoint(["rocksdb/a": Array("table".utf8)], ahead: 1).name.text
        let change = StoredChange(index: 7, bytes: Array("one".utf8))
        try rig.upload(ChangeBatch(stream: 5, after: 6, last: 7, time: rig.time(1), changes: [change]), writer: 9)
        #expect(rig.bucket.objects.count == 4)
        for (name, bytes) in rig.bucket.objects {
            #expect(name == manifest ? objects[name] != nil : objects[name] == bytes, "\(name)")
        }
    }
}
