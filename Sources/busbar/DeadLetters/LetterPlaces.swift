import AdminAPI
import EventModel
import NodeSettings
import NodeSupport
import Queues
import RetainedModel
import Router
import TypedInput

/// The letters that a command names: those of one queue, or those of a subscription wherever they are.
struct LetterPlaces {
    /// Never empty.
    var walks: [LetterWalk]

    var first: LetterWalk { walks[0] }
    /// The account whose resources get short names.
    var account: String? { ARN(walks[walks.count - 1].queue)?.account }

    /// A queue goes before a subscription of the same name.
    init(_ client: LetterClient, _ name: String, _ options: LetterOptions) throws {
        guard !LetterClient.isRule(name) else {
            walks = [try LetterWalk(client, name, options)]
            return
        }
        let listed: LetterQueues = try client.queues()
        let queues: [String] = listed.queues.map(\.queue) + listed.remoteQueues
        let mayBeSubscription: Bool =
            SubscriberARN(name) != nil || !name.contains(":") && !queues.contains(where: TypedQueue(name).mayBe)
        let found: [JSONObject] = mayBeSubscription ? try client.subscriptions(named: name) : []
        guard let subscription = found.first else {
            walks = [try LetterWalk(client, name, options, in: listed)]
            return
        }
        let arns: [String] = found.compactMap { $0["arn"]?.string }
        let arn: String = try NameChoice.one("subscription", named: name, among: arns) { _ in name }
        let own: [LetterWalk] = try Self.ownWalks(of: subscription, client, options, listed)
        if let subscriber = SubscriberARN(arn) {
            let kept: String = KeptOrigin.subscriber(subscriber.name).queueName
            walks = own.isEmpty ? [try LetterWalk(client, queue: kept, end: listed.end)] : own
        } else if own.isEmpty {
            walks = [try LetterWalk(client, arn, options)]
        } else {
            walks = try Self.ownersWalks(of: arn, client, options) + own
        }
    }

    /// The queues of the subscriber's account. A dead-letter queue may have the letters of others too.
    private static func ownWalks(
        of subscription: JSONObject,
        _ client: LetterClient,
        _ options: LetterOptions,
        _ listed: LetterQueues
    ) throws -> [LetterWalk] {
        let objects: (JSONValue?) -> [JSONObject] = { $0?.array?.compactMap(\.object) ?? [] }
        let arn: String = subscription["arn"]?.string ?? ""
        let rules: [String] = subscription["rules"]?.array?.compactMap(\.string) ?? []
        let inbox: String? = rules.first.flatMap { BusAddress.rule(arn: $0)?.bus.name }
        let origin: KeptOrigin? = SubscriberARN(arn).map { .subscriber($0.name) } ?? inbox.map { .bus($0) }
        let kept: [String] = listed.keptQueues.map(\.queue).filter {
            origin != nil && KeptOrigin(queueName: ARN($0)?.resource ?? "") == origin
        }
        let counted: [String] = objects(subscription["records"]).flatMap { objects($0["letters"]) }
            .compactMap { $0["queue"]?.string }
        let named: [String] = objects(subscription["targets"]).compactMap { $0["deadLetterQueue"]?.string }
        let isReadable: (String) -> Bool = { queue in
            listed.isCut && ARN(queue)?.service == "sqs" || listed.queues.contains { $0.queue == queue }
        }
        let shared: [String] = Set(counted + named).filter { !LetterWalk.isKept($0) && isReadable($0) }.sorted()
        let senders: [String] = ([arn] + rules).filter { sender in
            let name: String = SubscriberARN(sender)?.name ?? NameChoice.lastPart(of: sender)
            return options.rule.isEmpty || options.rule.contains(sender) || options.rule.contains(name)
        }
        return try (kept + (senders.isEmpty ? [] : shared)).map { queue in
            var walk: LetterWalk = try LetterWalk(client, queue, options, in: listed)
            if !walk.isKept { walk.choice.rule = LetterFilter(senders) }
            return walk
        }
    }

    /// The rule on a classic bus, if its owner keeps letters of it.
    private static func ownersWalks(of rule: String, _ client: LetterClient, _ options: LetterOptions) throws
        -> [LetterWalk]
    {
        guard options.rule.isEmpty else { return [] }
        do {
            let sum: LetterSum = try LetterWalk(client, queue: rule, end: nil).sum("count", most: 1)
            return sum.seen == 0 ? [] : [try LetterWalk(client, rule, options)]
        } catch var failure as SignedCalls.Failure {
            guard failure.isUnavailable || failure.isMissing else {
                failure.advice.append("For the letters in your own account, name a queue of `busbar dlq list`.")
                throw failure
            }
            StandardStreams.say("Letters at the owner of the bus are left out. \(failure)")
            return []
        }
    }

    func sum(_ action: String) throws -> LetterSum {
        try walks.reduce(LetterSum()) { try $1.sum(action, addingTo: $0) }
    }

    func warnOfAbsentReason() throws { for walk in walks { try walk.warnOfAbsentReason() } }

    /// What to do with the messages of a queue that are no letters.
    func lines(onOthers count: Int) -> [String] { walks.count == 1 ? first.lines(onOthers: count) : [] }
}
