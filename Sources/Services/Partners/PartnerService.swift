import EventModel
import PeerProtocol
import Router
import ServiceKit
import StorePorts

/// Partner event sources (spec: control §4.11): both sides, and the operator's registrations.
package final class PartnerService {
    package let customers: CustomerSources
    package let sources: PartnerSources
    private let link: CustomerLink

    package var registry: PartnerRegistry {
        get { customers.registry }
        set { customers.registry = newValue }
    }

    package var events: PartnerEvents { PartnerEvents(registry: registry, sources: sources, link: link) }

    package init(_ router: EventRouter) {
        customers = CustomerSources(router)
        link = CustomerLink(router: router, local: customers)
        sources = PartnerSources(router, link: link)
        link.serve()
        router.durableServices.add(self, customers.table, sources.table)
    }
}

/// The tables hold the data. This service keeps an account from moving to a cell that lacks a registration which it uses.
extension PartnerService: DurableService {
    package var name: String { "partner-registration" }

    package func inventory(of account: AccountID) -> [String: Int] { [:] }

    package func remove(_ account: AccountID, completion: @escaping StoreCompletion<Void>) { completion(.success(())) }

    package func addRequirements(of account: AccountID, to offer: inout MoveOffer) {
        if !registrations(usedBy: account).isEmpty { offer.services[name] = format }
    }

    package func export(_ stage: ExportStage, in move: MoveContext) -> [ExportStep] {
        guard stage == .prerequisites else { return [] }
        return ExportStep.pieces(of: registrations(usedBy: move.account)) { .service(name: name, format: format, $0) }
    }

    package func adopt(_ piece: MovePiece, in move: MoveContext, completion: @escaping MoveCompletion<Void>) {
        for row in piece.rows {
            let owner = String(decoding: row.value, as: UTF8.self)
            guard registry.owners[row.key]?.description == owner else {
                let text = "the cell has not registered account \(owner) for \(row.key). Add it to `partners` there"
                return completion(.failure(MoveFault(text)))
            }
        }
        completion(.success(()))
    }

    private func registrations(usedBy account: AccountID) -> [MoveEntry] {
        let offered = customers.table.keys(of: account).filter { customers.table[$0]?.isWithdrawn == false }
        let used = Set(offered.map { SourceName.partner(of: $0.name) })
        return registry.owners.filter { $0.value == account || used.contains($0.key) }.sorted { $0.key < $1.key }
            .map { MoveEntry(key: $0.key, value: Array($0.value.description.utf8)) }
    }
}

extension PartnerService: OutsideSourceProvider {
    package func outsideSources(of account: AccountID) -> [OutsideSource] {
        customers.table.keys(of: account).compactMap { key in
            let bus = key.bus(of: account)
            guard let partner = customers.table[key]?.partner, let state = customers.describe(bus)?.state else {
                return nil
            }
            let counts = customers.counts[key] ?? CustomerSources.Counts()
            let details = [
                "\(state.name), offered by account \(partner)",
                "events since the node started: \(counts.accepted) accepted, \(counts.dropped) not taken while pending",
            ]
            let arn = bus.eventSourceARN
            return OutsideSource(arn: arn, kind: "partner", bus: bus, isOpen: state == .active, details: details)
        }
    }
}
