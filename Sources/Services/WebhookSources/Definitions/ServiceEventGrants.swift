import EventModel
import PeerProtocol
import ServiceKit
import StorePorts
import Webhooks

/// Which sources may deliver `aws.*` events.
///
/// Grants are settings of the cell, so they do not move. A move carries the ones in use as a check: the receiving cell refuses the
/// account unless it has them too, because senders do not repeat a denied event.
package final class ServiceEventGrants: DurableService {
    package let name: String = "service-event-grants"
    package var all: [ServiceEventGrant] = []
    private let table: ResourceTable<WebhookSource>

    init(_ table: ResourceTable<WebhookSource>) { self.table = table }

    /// Why a webhook source may not deliver events of `source`; nil if it may.
    package func refusal(of source: String, account: AccountID, name: String) -> String? {
        guard ServiceEventGrant.isNeeded(for: source),
            !all.contains(where: { $0.allows(source, account: account, name: name) })
        else { return nil }
        return "The cell's setting serviceEvents does not allow \(source) for the source \(name) of account \(account)"
    }

    private func inUse(by account: AccountID) -> [MoveEntry] {
        table.keys(of: account).flatMap { key in
            (table[key]?.definition.sources ?? [])
                .filter {
                    ServiceEventGrant.isNeeded(for: $0) && refusal(of: $0, account: account, name: key.name) == nil
                }
                .map { MoveEntry(key: key.name, value: Array($0.utf8)) }
        }
    }

    package func inventory(of account: AccountID) -> [String: Int] { [:] }

    package func remove(_ account: AccountID, completion: @escaping StoreCompletion<Void>) { completion(.success(())) }

    package func export(_ stage: ExportStage, in move: MoveContext) -> [ExportStep] {
        guard stage == .prerequisites else { return [] }
        return ExportStep.pieces(of: inUse(by: move.account)) { .service(name: name, format: format, $0) }
    }

    package func adopt(_ piece: MovePiece, in move: MoveContext, completion: @escaping MoveCompletion<Void>) {
        for row in piece.rows {
            let source = String(decoding: row.value, as: UTF8.self)
            guard refusal(of: source, account: move.account, name: row.key) != nil else { continue }
            let text =
                "the webhook source \(row.key) delivers \(source). Allow that in serviceEvents of the receiving cell first"
            return completion(.failure(MoveFault(text)))
        }
        completion(.success(()))
    }
}
