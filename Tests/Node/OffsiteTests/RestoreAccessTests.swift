import EventModel
import Foundation
import MemoryPorts
import Replication
import RootKeys
import SansIO
import StorePorts
import Testing

@testable import NodeSettings
@testable import Offsite

/// Data goes back in time, and access does not.
@Suite struct RestoreAccessTests {
    let rig: RestoreRig
    let a = "111111111111"
    let b = "222222222222"
    let c = "333333333333"

    init() throws { rig = try RestoreRig() }

    private func account(_ id: String) -> String { #"{"id":"\#(id)","keys":[],"principals":[]}"# }

    private func file(_ ids: String...) -> String {
        #"{"version":1,"accounts":[\#(ids.map(account).joined(separator: ","))]}"#
    }

    private func goBack(from earlier: [String: String?], over later: [String: String?]) throws
        -> (rows: [String: String], notes: String)
    {
        try rig.write(earlier, event: "kept")
        let time = rig.now
        try rig.restart()
        try rig.write(later, event: "lost")
        let past = try rig.restore().restore(until: time)
        let contents = try rig.contents()
        #expect(past.point.time == time && past.accessTime == rig.now && contents.events == ["kept"])
        return (contents.rows, past.notes.joined(separator: "\n"))
    }

    @Test func revocationsAndTheKeysThatReplacedOthersStay() throws {
        let changed = [
            "cell-state/entry/crl/peers/1", "edge/shop-7", "edge-crl/0000", "enrolled-node/hub/hub-2",
            "grant/account/\(a)", "leader/succession/of/west", "node-invitation/1", "iam-identity/global/\(a)/ROLE",
            "iam-key/global/\(a)/OFF",
            "iam-policy/global/\(a)/p", "kms-key/us-east-1/\(a)/disabled", "webhook-source/us-east-1/\(a)/rotated",
            "event-source/us-east-1/\(a)/deactivated", "partner-source/us-east-1/\(a)/withdrawn",
        ]
        let deleted = [
            "iam-key/global/\(a)/OLD", "iam-identity/global/\(a)/USER", "session-key/global/\(a)/ROLE",
            "webhook-source/us-east-1/\(a)/old",
        ]
        let (queue, connection, new) = ("queue/q", "connection/us-east-1/\(a)/git", "iam-key/global/\(a)/NEW")
        let (before, after) = (#"{"v":1}"#, #"{"v":2}"#)
        var later: [String: String?] = (changed + [queue, connection, new]).reduce(into: [:]) { $0[$1] = after }
        for key in deleted { later.updateValue(nil, forKey: key) }
        let earlier: [String: String?] = (changed + deleted + [queue, connection]).reduce(into: [:]) { $0[$1] = before }
        let (rows, notes) = try goBack(from: earlier, over: later)
        #expect(rows == (changed + [new]).reduce(into: [queue: before, connection: before]) { $0[$1] = after })
        #expect(notes.contains("stay deleted: \(a)/OLD") && notes.contains("former secrets: \(a)/git"))
    }

    @Test(arguments: ["source", "destination"]) func anMQTTResourceGoesBackAndIsNamed(kind: String) throws {
        let key = "mqtt-\(kind)/us-east-1/\(a)/freezers"
        let (rows, notes) = try goBack(from: [key: #"{"v":1}"#], over: [key: #"{"v":2}"#])
        #expect(rows == [key: #"{"v":1}"#])
        #expect(notes.contains("MQTT \(kind)s that") && notes.contains("former secrets: \(a)/freezers"))
    }

    @Test func dataUnderADeletedTenantKeyStaysErased() throws {
        func key(_ name: String) -> String { "kms-key/us-east-1/\(a)/\(name)" }
        func row(_ name: String) -> String { "data-key/us-east-1/\(a)/\(name)" }
        func under(_ name: String, _ material: String) -> String {
            #"{"customerKey":"arn:aws:kms:us-east-1:\#(a):key/\#(name)","material":"\#(material)"}"#
        }
        let (rows, notes) = try goBack(
            from: [
                key("old"): "{}", key("other"): "{}", row("erased"): under("old", "AA"),
                row("gone"): under("old", "BB"),
                row("rebound"): under("old", "CC"), row("intact"): under("other", "DD"),
            ],
            over: [
                key("old"): nil, key("new"): "{}", row("erased"): under("old", ""), row("gone"): nil,
                row("rebound"): under("new", "EE"), row("intact"): nil,
            ]
        )
        #expect(rows[key("old")] == nil && rows[PurgeRequest.key] != nil && notes.contains("\(a)/old"))
        let expected = [under("old", ""), under("old", ""), under("new", "EE"), under("other", "DD")]
        #expect(["erased", "gone", "rebound", "intact"].map { rows[row($0)] } == expected)
    }

    @Test(arguments: [false, true]) func anAccountThatHasLeftIsNotHostedButCanBeRecovered(isMember: Bool) throws {
        let (key, role, tenantKey) = ("iam-key/global/\(b)/K", "iam-identity/global/\(b)/R", "kms-key/eu/\(b)/k")
        let identities: [[String: String?]] =
            isMember
            ? [
                ["identity/account/\(a)": account(a), "identity/account/\(b)": account(b)],
                ["identity/account/\(b)": nil, "identity/account/\(c)": account(c)],
            ] : [["identity/file": file(a, b)], ["identity/file": file(a, c)]]
        let (leaving, copying) = (#"{"to":"west","phase":"leaving"}"#, #"{"to":"west","phase":"copying"}"#)
        let (rows, notes) = try goBack(
            from: identities[0].merging([key: "{}", role: "{}", tenantKey: "{}", "move/\(b)": copying]) { $1 },
            over: identities[1].merging([
                key: nil, role: nil, tenantKey: nil, "move/\(a)": leaving, "move/\(b)": #"{"purge":true}"#,
            ]) { $1 }
        )
        #expect(identities[1].allSatisfy { rows[$0.key] == $0.value })
        #expect([key, role, tenantKey, "move/\(a)", "move/\(b)"].map { rows[$0] } == [nil, "{}", "{}", leaving, nil])
        #expect(notes.contains("are not hosted: \(b)") && notes.contains("have no data: \(c)"))
    }

    @Test func theRemovalOfATenantDoesNotReviveItsDeletedKey() throws {
        let (key, row) = ("kms-key/eu/\(a)/k", "data-key/eu/\(a)/1")
        let erased = #"{"customerKey":"arn:aws:kms:eu:\#(a):key/k","material":""}"#
        let (rows, _) = try goBack(
            from: ["identity/account/\(a)": account(a), key: "{}", row: erased.replacing(#":"""#, with: #":"AA""#)],
            over: ["identity/account/\(a)": nil, key: nil, row: erased]
        )
        #expect(rows[key] == nil && rows[row] == erased)
    }

    /// A store of 0.5.0 can have the identities of a cell and those of a single node. Only the latter need their file.
    @Test(arguments: [false, true], [false, true])
    func theLatestIdentitiesCountWhicheverKitRestoresThem(isOfCell: Bool, isKitOfCell: Bool) throws {
        try rig.write([
            "identity/account/\(a)": account(a), "identity/version": "V1", "identity/file": file(b),
            "cell-state/entry/cell/members": isOfCell ? "1 2 3" : nil,
        ])
        let path = rig.folder + "/identities.json"
        try DurableFile.write(file(c), to: path)
        var node = NodeConfiguration()
        node.identities = .init(file: path)
        if isKitOfCell { node.cellMembers = CellSettings(members: []) }
        let restore = try rig.restore()
        restore.settle = NodeAdaptation(node, wrapped: rig.wrapped, opens: { _ in true }, warn: { _ in }).settle
        _ = try restore.restoreLatest()
        #expect(try IdentityFile.load(path).accounts.map(\.id) == [isOfCell ? c : b])
    }

    @Test func aKitFromBeforeARotationAndForAnotherHostFitsTheCopy() throws {
        let rotated = String(decoding: rig.wrapped.encoded, as: UTF8.self).replacing("first", with: "second")
        try rig.write(["encryption/root": rotated, "enrolled-node/hub/hub-1": #"{"api":{},"revoked":5}"#])
        var (node, warnings) = (NodeConfiguration(), "")
        (node.cell, node.node) = ("hub", "hub-1")
        let restore = try rig.restore()
        restore.settle =
            NodeAdaptation(node, wrapped: rig.wrapped, opens: { $0.rootKey == "first" }, warn: { warnings += $0 })
            .settle
        _ = try restore.restoreLatest()
        let rows = try rig.contents().rows
        #expect(rows["encryption/root"].map { Array($0.utf8) } == rig.wrapped.encoded)
        #expect(rows["enrolled-node/hub/hub-1"] == #"{"revoked":5}"#)
        #expect(warnings.contains("another root key") && warnings.contains("hub-1 is revoked"))
    }
}
