import Authorization
import EventModel
import Router
import SansIO
import ServiceKit
import SigV4
import Webhooks

/// The webhook sources of a cell.
package final class SourceCatalog {
    package enum Failure: ResourceFailure {
        case exists
        /// The source has changed since the call was authorized.
        case conflict
        case unsuitableSecret(InvalidSetting)
        case resource(ResourceError)

        package init(_ error: ResourceError) { self = .resource(error) }
    }

    package typealias Completion = (Result<WebhookSource, Failure>) -> Void

    package let table: ResourceTable<WebhookSource>
    package let grants: ServiceEventGrants
    /// The start of the URLs of sources, given the endpoint at which a tenant called the API.
    package var baseURL: (String) -> String = { $0 }
    /// Whether a source of another kind has this name in the account and region.
    package var isNameTaken: (ResourceKey) -> Bool = { _ in false }
    /// All requests, including those to unknown sources.
    package private(set) var total: SourceActivity = SourceActivity()
    let receipts: ReceiptStore
    unowned let context: RouterContext
    unowned let intake: BusIntake
    let decider: any AccessDecider
    private var active: [ResourceKey: ActiveSource] = [:]

    /// In each account and region, as at AWS.
    package static let quota: Int = 200

    package init(_ router: EventRouter) {
        context = router.context
        intake = router.intake
        decider = router.decider
        table = ResourceTable(router.credentialStorage, quota: Self.quota)
        grants = ServiceEventGrants(table)
        receipts = ReceiptStore(router.context, table)
        table.onChange = { [weak self] in self?.changed($0) }
        intake.receiveNotes { [weak receipts] in receipts?.take(note: $0, recovered: $1) }
        router.durableServices.add(table, grants, receipts)
    }

    package var receiptCounts: (kept: Int, evicted: UInt64) { (receipts.index.count, receipts.index.evicted) }

    package func activity(of key: ResourceKey) -> SourceActivity { active[key]?.activity ?? SourceActivity() }

    package func create(
        _ key: ResourceKey,
        _ definition: SourceDefinition,
        bus: String,
        secret: String,
        completion: @escaping Completion
    ) {
        let (uuid, now) = (EventID.make(using: &context.generator), context.clock.wall)
        let change = { [self] (current: WebhookSource?) throws(Failure) -> WebhookSource in
            guard current == nil, !isNameTaken(key) else { throw .exists }
            let sealed = try seal(secret, for: key)
            return WebhookSource(
                uuid: uuid,
                name: key.name,
                bus: bus,
                definition: definition,
                created: now,
                sealedSecret: sealed
            )
        }
        table.put(key, change, completion: completion)
    }

    /// Replaces the bus and the settings of a source. Its secrets stay, so they must suit the new settings.
    package func update(
        _ key: ResourceKey,
        from authorized: WebhookSource,
        to definition: SourceDefinition,
        bus: String,
        digest: any SigV4Digest,
        completion: @escaping Completion
    ) {
        let change = { [self] (current: WebhookSource?) throws(Failure) -> WebhookSource in
            var source = try Self.require(current, toMatch: authorized, at: key)
            if source.overlapEnd(after: context.clock.wall) == nil { source.previous = nil }
            for case let sealed? in [source.sealedSecret, source.previous?.sealedSecret] {
                guard let secret = table.open(sealed, for: key) else { continue }
                do throws(InvalidSetting) { _ = try definition.key(of: secret, digest: digest) } catch {
                    throw .unsuitableSecret(error)
                }
            }
            // Ids from another field could equal remembered ones, and their events would be dropped as duplicates.
            if !definition.hasSameDeliveryIDs(as: source.definition) {
                source.uuid = EventID.make(using: &context.generator)
            }
            source.definition = definition
            source.bus = bus
            return source
        }
        table.put(key, change, completion: completion)
    }

    /// Changes wait for their turn, but are authorized for the bus and the settings that the source had before that.
    private static func require(_ current: WebhookSource?, toMatch authorized: WebhookSource, at key: ResourceKey)
        throws(Failure) -> WebhookSource
    {
        guard let current else { throw .resource(.notFound(key)) }
        guard current.uuid == authorized.uuid, current.bus == authorized.bus,
            current.definition.settings == authorized.definition.settings
        else { throw .conflict }
        return current
    }

    /// Whether this is the present secret of a source.
    package func hasSecret(_ secret: String, at key: ResourceKey) -> Bool {
        table[key].flatMap { table.open($0.sealedSecret, for: key) }?.utf8.elementsEqual(secret.utf8) ?? false
    }

    /// Replaces the secret of a source. The replaced one works during `overlap`; any earlier one ends now.
    package func rotate(
        _ key: ResourceKey,
        of authorized: WebhookSource,
        to secret: String,
        overlap: Duration,
        completion: @escaping Completion
    ) {
        let change = { [self] (current: WebhookSource?) throws(Failure) -> WebhookSource in
            var source = try Self.require(current, toMatch: authorized, at: key)
            let now = context.clock.wall
            // A repeated call must not end the secret that the first one replaced.
            let replaced: String? =
                switch table.open(source.sealedSecret, for: key) {
                case nil: nil
                case secret?: source.overlapEnd(after: now) == nil ? nil : source.previous?.sealedSecret
                default: source.sealedSecret
                }
            source.previous = overlap > .zero ? replaced.map { ($0, now + overlap) } : nil
            source.sealedSecret = try seal(secret, for: key)
            return source
        }
        table.put(key, change, completion: completion)
    }

    package func setPaused(
        _ isPaused: Bool,
        _ key: ResourceKey,
        of authorized: WebhookSource,
        completion: @escaping Completion
    ) {
        let change = { (current: WebhookSource?) throws(Failure) -> WebhookSource in
            var source = try Self.require(current, toMatch: authorized, at: key)
            source.isPaused = isPaused
            return source
        }
        table.put(key, change, completion: completion)
    }

    private func seal(_ secret: String, for key: ResourceKey) throws(Failure) -> String {
        do { return try table.seal(secret, for: key) } catch { throw Failure(error) }
    }

    private func changed(_ key: ResourceKey) {
        if let record = table[key] {
            active[key]?.record = record
        } else {
            active.removeValue(forKey: key)?.isDeleted = true
            receipts.index.forget(key)
        }
    }

    /// The source that a request target names.
    package func source(at target: String) throws(WebhookRefusal) -> ActiveSource {
        guard let path = SourcePath(target) else { throw .noSource }
        guard !context.catalog.state.paused.contains(path.account) else {
            throw context.suspensionNotice(of: path.account).map { WebhookRefusal(.paused, $0) } ?? .moving
        }
        guard context.catalog.state.accounts.contains(path.account) else { throw .noSource }
        let key = ResourceKey(path)
        if let source = active[key] { return source }
        guard let record = table[key] else { throw .noSource }
        let source = ActiveSource(key, record)
        active[key] = source
        return source
    }

    /// Counts the result of a request.
    package func record(_ result: WebhookResult, of source: ActiveSource?, from address: String) {
        let now = context.clock.wall
        total.record(result, from: address, at: now)
        source?.activity.record(result, from: address, at: now)
    }
}

extension WebhookRefusal {
    package static let noSource: WebhookRefusal = WebhookRefusal(.unknownSource, "There is no source at this URL.")
    static let moving: WebhookRefusal = WebhookRefusal(.unavailable, "The account is moving to another cell.")
}
