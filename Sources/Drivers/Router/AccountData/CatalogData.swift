import EventModel
import PeerProtocol
import ServiceKit
import StorePorts

/// The buses, rules and target revisions of accounts.
final class CatalogData: DurableService {
    let name: String = "catalog"
    let keyPrefixes: [String] = [CatalogDelta.busPrefix, CatalogDelta.rulePrefix]
    private let context: RouterContext
    private let dispatcher: TargetDispatcher

    init(_ context: RouterContext, _ dispatcher: TargetDispatcher) {
        self.context = context
        self.dispatcher = dispatcher
    }

    func load(completion: @escaping StoreCompletion<[String]>) {
        context.catalog.load { completion($0.mapError(StoreError.init)) }
    }

    func inventory(of account: AccountID) -> [String: Int] {
        let state = context.catalog.state
        let buses = state.storedBuses(of: account)
        return [
            "buses": buses.count, "rules": buses.reduce(0) { $0 + state.ruleCount(on: $1) },
            "targets": state.index.revisions(of: account).count,
        ]
    }

    func quiesce(_ account: AccountID) -> () -> AccountActivity {
        var activity = AccountActivity.writing
        context.catalog.afterChanges(of: account) { activity = .idle }
        return { activity }
    }

    func remove(_ account: AccountID, completion: @escaping StoreCompletion<Void>) {
        let state = context.catalog.state
        let buses = state.storedBuses(of: account)
        let revisions = state.index.revisions(of: account).sorted()
        var deltas = buses.flatMap { bus in state.ruleNames(on: bus).map { CatalogDelta.rule(bus, name: $0, nil) } }
        deltas += revisions.map { .revision(key: $0, nil) }
        deltas += buses.map { .bus($0, nil) }
        for key in revisions { dispatcher.forget(key) }
        context.catalog.write(whilePaused: deltas) { [self] result in
            // A target may have been prepared again during the write.
            for key in revisions { dispatcher.forget(key) }
            context.books = context.books.filter { $0.key.account != account }
            context.shapes.forget(account)
            completion(result)
        }
    }

    func obstacle(toMoving account: AccountID) -> String? {
        context.catalog.undecodableRecord(of: account).map { MoveFault.undecodable($0).text }
    }

    /// Every release that moves accounts reads these pieces.
    func addRequirements(of account: AccountID, to offer: inout MoveOffer) {}

    private enum Entity {
        case revision(UInt64)
        case bus(BusAddress)
        case rule(String, BusAddress)
    }

    func export(_ stage: ExportStage, in move: MoveContext) -> [ExportStep] {
        guard stage == .resources else { return [] }
        let state = context.catalog.state
        // Revisions come first, because rules name them.
        var entities = state.index.revisions(of: move.account).sorted().map(Entity.revision)
        for bus in state.storedBuses(of: move.account) {
            entities.append(.bus(bus))
            entities += state.ruleNames(on: bus).map { .rule($0, bus) }
            move.totals.buses += 1
            move.totals.rules += UInt64(state.ruleCount(on: bus))
        }
        return context.catalog.export(entities) { entity, state in
            switch entity {
            case .revision(let key): .revision(key: key, state.revision(key))
            case .bus(let bus): .bus(bus, state.bus(bus))
            case .rule(let name, let bus): .rule(bus, name: name, try? state.existingRule(name, on: bus))
            }
        }
    }

    func owns(_ piece: MovePiece) -> Bool { piece.hasRows(under: keyPrefixes + [CatalogDelta.revisionPrefix]) }

    func adopt(_ piece: MovePiece, in move: MoveContext, completion: @escaping MoveCompletion<Void>) {
        let (catalog, renumbering) = (context.catalog, move[TargetRenumbering.self])
        catalog.adopt(piece, completion: completion) { delta in
            switch delta {
            case .bus(let bus, _) where bus.account == move.account:
                move.totals.buses += 1
                return delta
            case .rule(let bus, let name, var rule?) where bus.account == move.account:
                move.totals.rules += 1
                rule.targets = rule.targets.map {
                    renumbering.target(for: TargetRevision(bus: bus, rule: name, target: $0), in: catalog)
                }
                return .rule(bus, name: name, rule)
            case .revision(_, var revision?) where revision.bus.account == move.account:
                revision.target = renumbering.target(for: revision, in: catalog)
                return .revision(key: revision.target.key, revision)
            default: return nil
            }
        }
    }
}
