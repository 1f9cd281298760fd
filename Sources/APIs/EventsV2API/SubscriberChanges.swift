import AWSWire
import AccessPolicy
import Authorization
import BusFeeds
import EventModel
import RetainedBuses
import Router
import SansIO
import ServiceHosting
import ServiceKit
import Subscribers

/// The operations that change subscribers (spec: retained-buses §5, §7). Each runs in the cell of its caller.
struct SubscriberChanges {
    private typealias Update = Request<SubscriberARN, (skipsBacklog: Bool, request: SubscriberRequest)>

    private static let digestNote: String = "requestDigest"
    private static let audit: AuditRule = .change(
        """
        Name SubscriberArn EventBusArn Description Type State ResumePosition StartingPosition PointInTimeConfiguration \
        FilterConfiguration InvokeConfiguration.TargetArn InvokeConfiguration.RoleArn -Transformer BatchConfiguration \
        RetryPolicy OnFailureConfiguration Tags{}
        """
    )

    let scope: RetainedScope
    private var router: EventRouter { scope.router }

    var all: [DeclaredOperation] { [create, update, delete, revoke] }

    private static func onBus(_ action: String) -> DeclaredAction {
        DeclaredAction(action, on: [RetainedScope.busType], keys: SubscriberAuthority.filterKeys)
    }

    private var create: DeclaredOperation {
        let action: String = "events:CreateSubscriber"
        let new: Resolver<NewResource> = scope.new(RetainedScope.subscriberType)
        return AWSOperation("CreateSubscriber", on: new, audit: Self.audit, output: SubscriberReads.shapes) {
            input throws(AWSError) in try NewSubscriber(&input)
        }
        .conditions(SubscriberAuthority.filterKeys) {
            SubscriberAuthority.conditions(of: $0.fields.request.filter ?? FeedFilter())
        }
        .tagging(as: "events:TagResource") { $0.fields.tags }
        .checking(Self.onBus(action)) { request throws(AWSError) in
            let fields: NewSubscriber = request.fields
            let definition = SubscriberAuthority.Definition(
                name: request.address.name,
                bus: fields.bus,
                filter: fields.request.filter ?? FeedFilter(),
                configuration: fields.request.configuration,
                tags: fields.tags.tags,
                actions: SubscriberRule.creating,
                choosesEvents: true,
                requestTags: fields.tags.conditions
            )
            let authority = SubscriberAuthority(request, in: scope)
            try authority.checkReading(fields.bus, with: definition.filter, as: action)
            let keys: ConditionValues = SubscriberAuthority.conditions(of: definition.filter) + fields.tags.conditions
            try authority.checkAsRule(definition, for: action, conditions: keys)
        }
        .passing(SubscriberAuthority.roleUser(in: router, arn: \.arn)) { [$0.fields.request.role] }
        .checking(CausedAction.ofTargets) { request throws(AWSError) in
            try SubscriberAuthority(request, in: scope)
                .checkDeliveries(of: request.fields.request.configuration, isPassed: true, hasNewEnds: true)
        }
        .run(create)
    }

    private func create(_ request: Request<NewResource, NewSubscriber>, _ respond: @escaping Respond) throws(AWSError) {
        let (call, fields, name): (APICall, NewSubscriber, String) = (
            request.call, request.fields, request.address.name
        )
        var record: SubscriberRecord = SubscriberRecord(
            arn: SubscriberARN(
                region: call.region,
                account: call.caller.account,
                name: name,
                using: &router.context.generator
            ),
            bus: fields.bus,
            author: router.context.subscriptions.subscription(by: call.caller.subject),
            configuration: [:],
            createdAt: router.now
        )
        fields.request.apply(to: &record)
        (record.isOrdered, record.start, record.end) = (fields.isOrdered, fields.start, fields.end)
        record.startSequence = fields.startSequence
        record.tags = fields.tags.tags
        let token: ClientToken? = ClientToken(of: call, digest: scope.digest)
        record.clientToken = token?.text
        record.notes.put(Self.digestNote, token?.requestDigest)
        if let other = scope.subscribers.table[ResourceKey(record.arn)],
            try token?.hasMade(token: other.clientToken, requestDigest: other.notes[Self.digestNote]?.string) == true
        {
            return respond(.success(SubscriberReads.outline(of: other)))
        }
        try checkTarget(of: record)
        scope.subscribers.create(record, by: call.keyUser) {
            respond($0.map(SubscriberReads.outline).mapError { AWSError($0, of: name) })
        }
    }

    private func checkTarget(of record: SubscriberRecord) throws(AWSError) {
        do throws(TargetFault) {
            try SubscriberTarget.check(record.arn, bus: record.bus, configuration: record.configuration, router: router)
        } catch {
            throw AWSError(target: error)
        }
    }

    private var update: DeclaredOperation {
        AWSOperation("UpdateSubscriber", on: scope.ownSubscriber, audit: Self.audit, output: SubscriberReads.shapes) {
            input throws(AWSError) in
            let position: String? = input.string("ResumePosition", oneOf: ["LAST_PROCESSED", "LATEST"])
            return (skipsBacklog: position == "LATEST", request: try SubscriberRequest(&input, isCreation: false))
        }
        .conditions(SubscriberAuthority.filterKeys) { (request: Update) in
            SubscriberAuthority.conditions(
                of: request.fields.request.filter ?? scope.subscribers.record(request.address)?.filter
            )
        }
        .passing(SubscriberAuthority.roleUser(in: router, arn: \.description)) { [$0.fields.request.role] }
        .checking(Self.onBus("events:UpdateSubscriber"), CausedAction.ofTargets, step: checkUpdate)
        .run(update)
    }

    private func checkUpdate(_ update: Update) throws(AWSError) {
        let (former, request): (SubscriberRecord, SubscriberRequest) = (
            try scope.existing(update.address), update.fields.request
        )
        let authority: SubscriberAuthority = SubscriberAuthority(update, in: scope)
        let hasNewFilter: Bool = request.filter.map { $0 != former.filter } ?? false
        if let filter = request.filter, hasNewFilter {
            try authority.checkReading(former.bus, with: filter, as: "events:UpdateSubscriber")
        }
        let configuration: JSONObject = request.configuration(after: former.configuration)
        let isChanged: Bool = configuration != former.configuration
        let definition = SubscriberAuthority.Definition(
            name: former.arn.name,
            bus: former.bus,
            filter: request.filter ?? former.filter,
            configuration: configuration,
            tags: former.tags,
            actions: request.classicActions(after: former),
            choosesEvents: hasNewFilter
        )
        let keys: ConditionValues = SubscriberAuthority.conditions(of: definition.filter)
        try authority.checkAsRule(definition, for: "events:UpdateSubscriber", conditions: keys)
        // Whoever may update a subscriber can stop or describe it.
        guard hasNewFilter || isChanged || request.isRunning == true && !former.isRunning else { return }
        if !hasNewFilter { try authority.checkDecrypting(former.bus) }
        // The cell of the bus may be away, so the key is the one that it has named last.
        let key: FeedKey? = scope.subscribers.knownStatus(of: former.arn)?.feed?.key
        if let refusal = key?.refusal(of: update.call.keyUser, on: former.bus, in: router.context) {
            throw AWSError(refusal: refusal)
        }
        try authority.checkDeliveries(of: configuration, isPassed: request.role != nil, hasNewEnds: isChanged)
    }

    private func update(_ update: Update, _ respond: @escaping Respond) throws(AWSError) {
        let former: SubscriberRecord = try scope.existing(update.address)
        guard !scope.isRevoked(former) else { throw AWSError(.revoked, of: former.arn.name) }
        var wanted: SubscriberRecord = former
        update.fields.request.apply(to: &wanted)
        wanted.modifiedAt = router.now
        if wanted.filter != former.filter {
            wanted.author = router.context.subscriptions.subscription(by: update.call.caller.subject)
        }
        if wanted.configuration != former.configuration { try checkTarget(of: wanted) }
        scope.subscribers.update(
            former.arn,
            skipsBacklog: update.fields.skipsBacklog && wanted.isRunning && !former.isRunning,
            by: update.call.keyUser,
            { $0 = wanted },
            completion: { respond($0.map(SubscriberReads.outline).mapError { AWSError($0, of: former.arn.name) }) }
        )
    }

    private var delete: DeclaredOperation {
        AWSOperation("DeleteSubscriber", on: scope.ownSubscriber, audit: .change("SubscriberArn")).run {
            request,
            respond in
            let subscriber: SubscriberARN = request.address
            scope.subscribers.delete(subscriber) {
                respond($0.map { _ in [:] }.mapError { AWSError($0, of: subscriber.name) })
            }
        }
    }

    /// The resource is the bus of the caller's account that the subscriber reads. A Deny of the subscriber holds too.
    private var revoke: DeclaredOperation {
        let attached: Resolver<SubscriberARN> = Resolver(
            [RetainedScope.busType],
            field: "Arn",
            length: RetainedScope.arnLength
        ) {
            text,
            call throws(AWSError) in
            let subscriber: SubscriberARN = try RetainedScope.parse(text)
            let bus: RetainedBusARN? = scope.readers.reader(subscriber, owner: call.caller.account)?.link.bus
            return Resolved(subscriber, on: bus.map(scope.buses.resolve), of: call.caller.account, region: call.region)
        }
        return AWSOperation("RevokeResource", on: attached, audit: .change("Arn")).run { request, respond in
            let (subscriber, owner): (SubscriberARN, AccountID) = (request.address, request.call.caller.account)
            scope.readers.revoke(subscriber, owner: owner) { result in
                switch result {
                case .success: respond(.success(["Arn": .string(subscriber.description)]))
                case .failure(.notFound):
                    respond(
                        .failure(
                            AWSError(.resourceNotFound, "No bus of account \(owner) has the subscriber \(subscriber).")
                        )
                    )
                case .failure(let error): respond(.failure(AWSError(error)))
                }
            }
        }
    }
}
