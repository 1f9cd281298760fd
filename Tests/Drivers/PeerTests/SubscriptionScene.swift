import AWSWire
import Assembly
import EventModel
import Router
import SansIO
import Simulation
import Testing

/// A subscriber keeps the rule `r` on the bus `central` of an owner. Its target is the subscriber's bus `inbox`, with its role.
///
/// JSON is written with single quotes.
final class SubscriptionScene {
    enum Placement: CaseIterable {
        case oneCell, twoCells, subscriberOnEdge, ownerOnEdge
    }

    let peers: PeerScene
    let owner: AccountID
    let subscriber: AccountID
    let name: String
    var central: String { peers.bus(owner, "central").arn }
    var inbox: String { peers.bus(subscriber, "inbox").arn }
    var rule: String { peers.bus(owner, "central").ruleARN(name) }
    var role: String { "arn:aws:iam::\(subscriber):role/receive" }
    var onBus: String { "'EventBusName':'\(central)'" }

    convenience init(_ placement: Placement) {
        let (peers, a, b) = (PeerScene(), PeerScene.a, PeerScene.b)
        peers.addCell(placement == .oneCell ? [a, b] : placement == .ownerOnEdge ? [a] : [b])
        if placement != .oneCell {
            peers.addCell(placement == .ownerOnEdge ? [b] : [a], uplinkTo: placement == .twoCells ? [] : [0])
        }
        // An edge holds back the refusals of a new account.
        peers.run(.seconds(700))
        self.init(peers, owner: b, subscriber: a)
    }

    /// A further subscriber gives its rule another name, and the bus is then open to every account.
    init(_ peers: PeerScene, owner: AccountID, subscriber: AccountID, name: String = "r") {
        (self.peers, self.owner, self.subscriber, self.name) = (peers, owner, subscriber, name)
        if name == "r" { must("events:CreateEventBus", "'Name':'central'", by: owner) }
        allow("events:*", to: name == "r" ? nil : "*")
        must("events:CreateEventBus", "'Name':'inbox'")
        let queue = peers.createQueue("received", of: subscriber, on: cell(of: subscriber))
        peers.putRule("all", on: peers.bus(subscriber, "inbox"), of: cell(of: subscriber), to: queue)
        must("iam:CreateRole", "'RoleName':'receive','AssumeRolePolicyDocument':\(trust(rule))")
        permitRole(inbox)
        must("events:PutRule", ruleFields("shop"))
        must("events:PutTargets", target())
    }

    func cell(of account: AccountID) -> Int {
        peers.machines.indices.first { peers.cell($0).router.catalog.state.accounts.contains(account) } ?? 0
    }

    func router(of account: AccountID) -> EventRouter { peers.cell(cell(of: account)).router }

    static func quoted(_ json: String) -> String { "'\(json.replacing("'", with: #"\'"#))'" }

    static func policy(_ statements: String...) -> String {
        quoted("{'Version':'2012-10-17','Statement':[\(statements.map { "{\($0)}" }.joined(separator: ","))]}")
    }

    func trust(_ source: String) -> String {
        let condition = "'Condition':{'StringEquals':{'aws:SourceArn':'\(source)','aws:SourceAccount':'\(owner)'}}"
        return Self.policy(
            "'Effect':'Allow','Principal':{'Service':'events.amazonaws.com'},'Action':'sts:AssumeRole',\(condition)"
        )
    }

    func permitRole(_ bus: String) {
        let policy = Self.policy("'Effect':'Allow','Action':'events:PutEvents','Resource':'\(bus)'")
        must("iam:PutRolePolicy", "'RoleName':'receive','PolicyName':'p','PolicyDocument':\(policy)")
    }

    /// Gives the bus the policy of AWS's reference design, with one action.
    func allow(_ action: String, condition: String = "", to principal: String? = nil) {
        let creator = "'StringEqualsIfExists':{'events:creatorAccount':'${aws:PrincipalAccount}'}"
        let policy = Self.policy(
            "'Effect':'Allow','Principal':{'AWS':'\(principal ?? "\(subscriber)")'},'Action':'\(action)',"
                + "'Resource':'\(peers.bus(owner, "central").ruleARN("*"))','Condition':{\(creator)\(condition)}"
        )
        must("events:PutPermission", "'EventBusName':'central','Policy':\(policy)", by: owner)
    }

    /// Gives the subscriber's user `ann` every permission, except for a Deny.
    func denyAnn(_ fields: String) {
        _ = call("iam:CreateUser", "'UserName':'ann'")
        let policy = Self.policy("'Effect':'Allow','Action':'*','Resource':'*'", "'Effect':'Deny',\(fields)")
        must("iam:PutUserPolicy", "'UserName':'ann','PolicyName':'p','PolicyDocument':\(policy)")
    }

    func ruleFields(_ source: String) -> String {
        "'Name':'\(name)',\(onBus),'EventPattern':\(Self.quoted("{'source':['\(source)']}"))"
    }

    func target(_ bus: String? = nil, role: String? = nil, _ more: String = "") -> String {
        "'Rule':'\(name)',\(onBus),'Targets':[{'Id':'t','Arn':'\(bus ?? inbox)','RoleArn':'\(role ?? self.role)'\(more)}]"
    }

    /// Calls `service:Operation` in the cell of the caller, which is the subscriber's root unless another is named.
    func call(_ name: String, _ fields: String, by account: AccountID? = nil, user: String? = nil) -> APIResult {
        let account = account ?? subscriber
        let (parts, names) = (peers.cell(cell(of: account)).parts, name.split(separator: ":").map(String.init))
        let input = try? JSONValue(parsing: Array("{\(fields)}".replacing("'", with: "\"").utf8))
        #expect(input != nil, "\(fields)")
        let caller = user.map { Caller.user("arn:aws:iam::\(account):user/\($0)", name: $0, of: account) }
        let call = APICall(
            caller: caller ?? .root(of: account),
            region: "us-east-1",
            requestID: "00000000-0000-4000-8000-000000000000",
            now: parts.router.now,
            input: input?.object ?? [:],
            endpoint: "",
            work: WorkBudget()
        )
        var result: APIResult?
        let operation = parts.front.services.all.first { $0.model.name == names[0] }?.model.operations[names[1]]
        _ = parts.router.clock.schedule(after: .zero, for: .node) { operation?.run(call) { result = $0 } }
        for _ in 0..<600 where result == nil { peers.run(.milliseconds(100)) }
        peers.run(.milliseconds(500))
        return result ?? .failure(.validation("\(name) did not respond"))
    }

    /// The response as text, or the message of the error.
    func text(_ name: String, _ fields: String, by account: AccountID? = nil, user: String? = nil) -> String {
        switch call(name, fields, by: account, user: user) {
        case .success(let output): JSONValue.object(output ?? [:]).text.replacing("\"", with: "'")
        case .failure(let error): "\(error.kind.code): \(error.message)"
        }
    }

    func must(_ name: String, _ fields: String, by account: AccountID? = nil, user: String? = nil) {
        if case .failure(let error) = call(name, fields, by: account, user: user) {
            Issue.record("\(name) \(fields): \(error.message)")
        }
    }

    func publish(_ number: String, source: String = "shop") {
        let detail = Self.quoted("{'n':'\(number)'}")
        must(
            "events:PutEvents",
            "'Entries':[{'Source':'\(source)','DetailType':'t','Detail':\(detail),\(onBus)}]",
            by: owner
        )
    }

    var received: [String] {
        peers.run(.seconds(2))
        return peers.numbers(subscriber, on: cell(of: subscriber), queue: "received")
    }

    /// Publishes an event; returns `delivered`, or the message of the letter that the owner keeps.
    func outcome(source: String = "shop") -> String {
        must("inspect:PurgeDeadLetters", "'queue':'kept:bus/central'", by: owner)
        publish("probe", source: source)
        guard received != ["probe"] else { return "delivered" }
        let page = try? call("inspect:PeekDeadLetters", "'queue':'kept:bus/central'", by: owner).get()
        let letter = page?["letters"]?.array?.first?.object
        return "\(letter?["reason"]?.string ?? "no letter"): \(letter?["message"]?.string ?? "")"
    }

    var bindings: Int { router(of: subscriber).context.roleBindings.all(of: subscriber).count }
}
