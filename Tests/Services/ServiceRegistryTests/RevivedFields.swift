import Assembly
import Encryption
import EventModel
import MemoryPorts
import Router
import SansIO
import ServiceKit
import StorePorts
import Testing

@testable import Offsite

/// Finds the fields through which a restore would give access back.
///
/// It takes each ARN, URL and policy in the rows that go back in time, and lets it name an outsider at the earlier time only.
enum RevivedFields {
    private static let outsider = "987654321098"

    /// The fields that send nothing to what they name, and admit nobody.
    private static let harmless: Set<String> = [
        // The resource itself, or where its events come from.
        "archive/ bus", "event-source-mapping/ queue", "former-target/ bus", "log-delivery/ bus",
        "log-delivery/ fields resourceArns", "pipe/ source", "replay/ archive", "retained-bus/ arn",
        "retained-log/ bus", "subscriber/ arn", "subscriber/ bus",
        // These can only be in the own account.
        "log-delivery/ fields deliveryDestinationArn",
        "log-delivery/ fields deliveryDestinationConfiguration destinationResourceArn", "replay/ bus",
        // It repeats the target's `arn`, to which the deliveries go.
        "rule/ targets definition Arn",
        // Records, which decide no access.
        "bus-reader/ bus", "bus-reader/ subscriber", "bus-reader/ target", "target-health/ condition outage message",
        "target-health/ condition target", "target-health/ rule",
        // It only hides fields.
        "deleted-bus-policy/ policy",
    ]

    static func find(in node: some ServiceHost, of account: AccountID) throws -> [String] {
        let rows = try node.wait {
            node.router.encryption.configuration(prefix: "", within: .nodeWithoutLimit, completion: $0)
        }.get()
        var found: Set<String> = []
        for row in rows {
            guard let table = StoredTable.ofServices.first(where: { $0.contains(row.key) }), table.returnsToEarlierTime,
                row.key.contains(account.description), let value = try? JSONValue(parsing: row.value)
            else { continue }
            for (path, earlier) in variants(of: value, owner: account.description)
            where try isRevived(earlier, over: value, at: row.key, of: account) {
                found.insert(table.prefix + path)
            }
        }
        return found.subtracting(harmless).sorted()
    }

    /// The value with an outsider in one of its fields, for each field that can have one.
    private static func variants(of value: JSONValue, owner: String) -> [(path: String, value: JSONValue)] {
        if let object = value.object {
            return object.members.flatMap { member in
                variants(of: member.value, owner: owner).map { path, inner in
                    var changed = object
                    changed[member.key] = inner
                    return (" \(member.key)\(path)", .object(changed))
                }
            }
        }
        if let array = value.array {
            return array.indices.flatMap { index in
                variants(of: array[index], owner: owner).map { path, inner in
                    (path, .array(array[..<index] + [inner] + array[(index + 1)...]))
                }
            }
        }
        guard let text = value.string else { return [] }
        if text.contains(#""Statement""#) {
            let allow = #"{"Effect":"Allow","Principal":{"AWS":"\#(outsider)"},"Action":"*","Resource":"*"}"#
            return [("", .string(#"{"Statement":[\#(allow)]}"#))]
        }
        if text.contains("://") { return [("", .string(text.replacing("://", with: "://\(outsider).")))] }
        // Roles and keys keep their latest state.
        guard text.contains("arn:"), text.contains(owner), !["iam", "kms", "sts"].contains(ARN(text)?.service) else {
            return []
        }
        return [("", .string(text.replacing(owner, with: outsider)))]
    }

    private static func isRevived(_ earlier: JSONValue, over later: JSONValue, at key: String, of account: AccountID)
        throws -> Bool
    {
        let stores = [MemoryStore { $0() }, MemoryStore { $0() }]
        for (store, value) in zip(stores, [earlier, later]) {
            try store.overwrite([ConfigurationChange(key: key, value: value.bytes)])
        }
        let rules = RestoreRules(reader: nil)
        _ = try rules.carry(rules.latestState(of: stores[1]), into: stores[0])
        guard let result = try stores[0].value(at: key) else { return false }
        if RouteTable.all.first(where: { key.hasPrefix($0.prefix) })?.route(result, account)?.isOn == false {
            return false
        }
        return String(decoding: result, as: UTF8.self).contains(outsider)
    }
}

extension StoredTable {
    fileprivate var returnsToEarlierTime: Bool {
        if case .goesBackWithSecrets = restoration { return true }
        return restoration == .goesBack
    }
}

@Suite struct RestoredTableTests {
    /// The tables that say neither who gets events nor who may call.
    private let data: Set<String> = [
        // Events, and how far they have come.
        "archive/", "deleted-archive/", "replay/", "retained-log/", "log-events/", "log-stream/", "kept-queue/",
        "queue-removal/", "subscriber-position/", "subscriber-detachment/", "former-target/", "peer/window",
        "schedule-clock", "schedule-count/", "schedule-due/", "function-code/", "bulk-function-code/",
        "webhook-receipts/", "calls/", "peer/inbox/",
        // What the owner of a bus knows of a subscriber, whose access its policy and its revocations decide.
        "bus-reader/",
        // It only hides fields.
        "deleted-bus-policy/",
        // An edge keeps the later revision of its template.
        "rollout/", "edge-agent/", "fleet-made/",
        // Counters, retentions, and the state of the node.
        "schedule-metrics/", "target-health/", "missing-periods/", "key-pause/", "keep-opt-out/", "letter-retention/",
        "moved-retention/", "peer/known/", "peer/retention/", "meta/clock", "meta/epoch", "meta/hosted", "meta/origin",
        "encryption/state", PurgeRequest.key, "drain/cell", "leader/return", "leader/planned-switch",
        "leader/restored-backup",
    ]

    @Test func everyTableThatGoesBackIsAmendedOrHasOnlyData() {
        let amended = Set(RestoreRules.amendments.flatMap(\.prefixes))
        let returning = Set((StoredTable.ofServices + StoredTable.ofNode).filter(\.returnsToEarlierTime).map(\.prefix))
        #expect(returning.subtracting(amended).symmetricDifference(data).sorted() == [])
    }
}
