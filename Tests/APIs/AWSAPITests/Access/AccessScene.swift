import AWSWire
import AccessPolicy
import Assembly
import Authorization
import Cluster
import EventModel
import Membership
import MemoryNode
import MemoryPorts
import Queues
import Router
import SansIO
import SigV4
import Simulation
import Testing

/// Two accounts in one simulated cell or in two. Their resources admit everybody, so that only a Deny or a state can refuse.
///
/// JSON is written with single quotes.
final class AccessScene {
    typealias Party = AccessChain.Party
    typealias Reader = AccessOracle.Reader

    let world: World
    private(set) var machines: [Machine] = []
    private let directory = StaticDirectory()
    private var hosted: [[Party]]
    private let registry = GuardrailOperator(
        Dictionary(uniqueKeysWithValues: [(AccessScene.id(.owner), GuardrailOperator.acme)])
    )
    private var keys: [Party: String] = [:]
    /// The cell of each account, also after its removal.
    private let homes: [Party: Int]
    /// The accounts that declare no role.
    private let placeholders: Set<Party>
    /// The accounts whose new resources allow the service without naming the other account.
    var unconditional: Set<Party> = []

    static func id(_ party: Party) -> AccountID {
        guard let id = AccountID(party == .owner ? "111122223333" : "444455556666") else { preconditionFailure() }
        return id
    }

    init(seed: UInt64 = 1, hasTwoCells: Bool, placeholders: Set<Party> = []) {
        self.placeholders = placeholders
        world = World(seed: seed)
        hosted = hasTwoCells ? [[.owner], [.other]] : [[.owner, .other]]
        homes = [.owner: 0, .other: hasTwoCells ? 1 : 0]
        for index in hosted.indices { addCell(index) }
        // After this time, an account without a route counts as absent.
        world.run(for: .seconds(11))
    }

    private func addCell(_ index: Int) {
        let uri = "spiffe://example.com/cell/c\(index)/node/n"
        guard let identity = NodeIdentity(uri: uri) else { preconditionFailure("\(uri) names no node") }
        let node = PeerNode(identity: identity, endpoint: NodeEndpoint(host: "192.0.2.\(index + 1)", port: 7443))
        let names = hosted[index].map { "\(Self.id($0)).account.example.com" } + ["o-acme.organization.example.com"]
        let certificate = world.network.certificates.issue(CertificateIdentity(uris: [uri], dnsNames: names))
        machines.append(world.addMachine(name: "c\(index)", endpoint: node.endpoint, certificate: certificate))
        for party in hosted[index] {
            directory.routes[Self.id(party)] = AccountRoute(cell: CellIdentity(of: identity), nodes: [node])
        }
        machines[index].boot = { [unowned self] machine in
            var plan = ForwardingNode.Plan(hosting: Set(hosted[index].map(Self.id)), trustDomain: "example.com")
            plan.router.peers?.newAccountTime = .zero
            let cell = ForwardingNode(machine, plan, directory: directory)
            cell.router.decider.directory = identities(in: index)
            return cell
        }
        machines[index].start()
    }

    private func identities(in index: Int) -> IdentityDirectory {
        let all = "{'Effect':'Allow','Action':'*','Resource':'*'}"
        var admin = PrincipalDeclaration(kind: .user, name: "admin")
        admin.policies = [PlacementScene.policy(all)]
        var eve = PrincipalDeclaration(kind: .user, name: "eve")
        eve.policies = [PlacementScene.policy("\(all),{'Effect':'Deny','Action':'kms:*','Resource':'*'}")]
        var mallory = PrincipalDeclaration(kind: .user, name: "mallory")
        mallory.policies = [
            PlacementScene.policy("\(all),{'Effect':'Deny','Action':['sqs:*','lambda:*'],'Resource':'*'}")
        ]
        var role = PrincipalDeclaration(kind: .role, name: "service")
        role.policies = admin.policies
        let services = "['events.amazonaws.com','lambda.amazonaws.com','pipes.amazonaws.com','scheduler.amazonaws.com']"
        role.trustPolicy = PlacementScene.policy(
            "{'Effect':'Allow','Action':'sts:AssumeRole','Principal':{'Service':\(services)}}"
        )
        return IdentityDirectory(
            hosted[index].map { party in
                var declaration = AccountDeclaration(account: Self.id(party))
                declaration.principals = [admin, eve, mallory] + (placeholders.contains(party) ? [] : [role])
                if party == .owner { declaration.organizationID = "o-acme" }
                return declaration
            }
        )
    }

    func cell(of party: Party) -> ForwardingNode {
        guard let cell = machines[homes[party] ?? 0].node as? ForwardingNode else {
            preconditionFailure("the cell is down")
        }
        return cell
    }

    func wait(_ seconds: Int) { world.run(for: .seconds(seconds)) }

    /// Takes an account out of the configuration, or puts it back.
    func setHosted(_ isHosted: Bool, _ party: Party) {
        let index = homes[party] ?? 0
        hosted[index] = hosted[index].filter { $0 != party } + (isHosted ? [party] : [])
        if !isHosted { directory.routes[Self.id(party)] = nil }
        cell(of: party).router.decider.directory = identities(in: index)
        cell(of: party).host(Set(hosted[index].map(Self.id)))
        wait(1)
    }

    func restart(_ party: Party) {
        machines[homes[party] ?? 0].crash()
        machines[homes[party] ?? 0].start()
        wait(11)
    }

    func suspend(_ party: Party) {
        cell(of: party).router.suspend(Self.id(party), reason: "unpaid") { #expect($0 == .success(true)) }
        wait(1)
    }

    /// A guardrail of one Deny with these fields.
    static func guardrail(_ name: String, _ fields: String, on parties: [Party] = Party.allCases) -> Guardrail {
        let document = PlacementScene.policy("{'Effect':'Deny',\(fields)}")
        return Guardrail(name: name, attachments: parties.map { .account(id($0)) }, document: document)
    }

    static var perimeter: Guardrail {
        Guardrail(name: "perimeter", attachments: [.organization("o-acme")], document: GuardrailOperator.perimeter)
    }

    func enforce(_ guardrails: [Guardrail]) {
        for machine in machines {
            (machine.node as? ForwardingNode)?.router.decider.enforce(GuardrailSet(guardrails), places: registry)
        }
    }

    func arn(_ service: String, _ resource: String, of party: Party) -> String {
        "arn:aws:\(service):us-east-1:\(Self.id(party)):\(resource)"
    }

    func role(of party: Party) -> String { "arn:aws:iam::\(Self.id(party)):role/service" }

    /// The operations of all services, as `service:Name`.
    var operations: [String] {
        cell(of: .owner).parts.front.services.all.flatMap { service in
            service.model.operations.keys.map { "\(service.model.name):\($0)" }
        }.sorted()
    }

    /// Nil if the call is still waiting after a few seconds.
    func call(_ name: String, _ fields: String, by reader: Reader, isSecure: Bool = true) -> APIResult? {
        let (front, account) = (cell(of: reader.party).parts.front, Self.id(reader.party))
        let user = "\(reader.kind)"
        let call = APICall(
            caller: reader.kind == .root
                ? .root(of: account) : .user("arn:aws:iam::\(account):user/\(user)", name: user, of: account),
            region: "us-east-1",
            requestID: EventID.make(using: &front.generator),
            now: front.clock.now,
            input: DenyScene.object(fields),
            endpoint: "http://busbar",
            work: WorkBudget(),
            sourceAddress: "10.1.2.3",
            isSecure: isSecure
        )
        let parts = name.split(separator: ":").map(String.init)
        guard let operation = front.services.all.first(where: { $0.model.name == parts[0] })?.model.operations[parts[1]]
        else {
            preconditionFailure("there is no operation \(name)")
        }
        var result: APIResult?
        operation.run(call) { result = $0 }
        for step in 0..<14 where result == nil { world.run(for: .milliseconds(1 << step)) }
        return result
    }

    /// A call of an account's administrator, which must succeed.
    @discardableResult
    func must(_ name: String, _ fields: String, by party: Party = .owner) throws -> JSONObject {
        let result = try #require(call(name, fields, by: Reader(party: party, kind: .admin)), "\(name) \(fields)")
        if case .failure(let error) = result { Issue.record("\(name) \(fields): \(error.message)") }
        return try result.get() ?? [:]
    }

    /// The response or the error as text.
    func text(_ name: String, _ fields: String, by reader: Reader, isSecure: Bool = true) -> String {
        switch call(name, fields, by: reader, isSecure: isSecure) {
        case .success(let output)?: JSONValue.object(output ?? [:]).text
        case .failure(let error)?: "\(error.kind.shape): \(error.message)"
        case nil: "no response"
        }
    }

    /// A new user of an account who may do everything, with an access key.
    func createUser(_ name: String, of party: Party) throws -> (id: String, secret: String) {
        try must("iam:CreateUser", "'UserName':'\(name)'", by: party)
        let policy = PlacementScene.quoted("{'Effect':'Allow','Action':'*','Resource':'*'}")
        try must("iam:PutUserPolicy", "'UserName':'\(name)','PolicyName':'p','PolicyDocument':\(policy)", by: party)
        let key = try must("iam:CreateAccessKey", "'UserName':'\(name)'", by: party)["AccessKey"]?.object
        return (key?["AccessKeyId"]?.string ?? "", key?["SecretAccessKey"]?.string ?? "")
    }

    /// Begins a signed call, as a client would.
    func begin(_ target: String, _ fields: String, with key: (id: String, secret: String), of party: Party)
        -> CapturedReply
    {
        var request = HTTPRequest(
            method: "POST",
            target: "/",
            headers: [
                HTTPField("host", "busbar"), HTTPField("content-type", "application/x-amz-json-1.1"),
                HTTPField("x-amz-target", target),
            ],
            body: JSONValue.object(DenyScene.object(fields)).bytes,
            connection: HTTPConnectionInfo(remoteAddress: "10.1.2.3", isSecure: true, majorVersion: 1)
        )
        let service = target.hasPrefix("AWSEvents") ? "events" : "sqs"
        var signer = SigV4Signer(accessKeyID: key.id, secret: key.secret, region: "us-east-1", service: service)
        signer.sign(&request, at: cell(of: party).router.now, digest: WeakDigest())
        let reply = CapturedReply()
        cell(of: party).parts.front.handle(request, reply)
        world.run(for: .milliseconds(200))
        return reply
    }

    private func openPolicy(_ actions: String, on resources: String = "'*'", namesSources: Bool = false) -> String {
        let accounts = Party.allCases.map { "'\(Self.id($0))'" }.joined(separator: ",")
        let principals = "{'AWS':[\(accounts)],'Service':'events.amazonaws.com'}"
        let allow = "'Effect':'Allow','Action':\(actions),'Resource':\(resources)"
        let named =
            "'Principal':{'Service':'events.amazonaws.com'},'Condition':{'StringEquals':{'aws:SourceAccount':[\(accounts)]}}"
        return PlacementScene.quoted(
            "{'Sid':'all',\(allow),'Principal':\(principals)}"
                + (namesSources ? ",{'Sid':'rules',\(allow),\(named)}" : "")
        )
    }

    /// Leaves other accounts only the right to put and to watch the events of a bus.
    func withdraw(on bus: String, of party: Party) throws {
        let resource = "'\(arn("events", "event-bus/\(bus)", of: party))'"
        let policy = openPolicy("['events:PutEvents','busbar:TailEvents']", on: resource)
        try must("events:PutPermission", "'EventBusName':'\(bus)','Policy':\(policy)", by: party)
    }

    /// The KMS key of an account, which is created when it is first needed.
    func key(of party: Party) throws -> String {
        if let known = keys[party] { return known }
        let created = try must("kms:CreateKey", "'Policy':\(openPolicy("'kms:*'"))", by: party)
        keys[party] = created["KeyMetadata"]?.object?["Arn"]?.string
        return try #require(keys[party])
    }

    func createBus(_ name: String, of party: Party, hasKey: Bool = false) throws {
        let key = hasKey ? ",'KmsKeyIdentifier':'\(try key(of: party))'" : ""
        try must("events:CreateEventBus", "'Name':'\(name)'\(key)", by: party)
        let resources =
            "['\(arn("events", "event-bus/\(name)", of: party))','\(arn("events", "rule/\(name)/*", of: party))']"
        let policy = openPolicy("['events:*','busbar:TailEvents']", on: resources)
        try must("events:PutPermission", "'EventBusName':'\(name)','Policy':\(policy)", by: party)
    }

    func createQueue(_ name: String, of party: Party, hasKey: Bool = false) throws {
        let key = hasKey ? ",'KmsMasterKeyId':'\(try key(of: party))'" : ""
        let policy = openPolicy("'sqs:*'", namesSources: !unconditional.contains(party))
        let attributes = "'Policy':\(policy),'VisibilityTimeout':'5'\(key)"
        try must("sqs:CreateQueue", "'QueueName':'\(name)','Attributes':{\(attributes)}", by: party)
    }

    func createFunction(_ name: String, of party: Party) throws {
        let function = "'FunctionName':'\(name)'"
        try must("lambda:CreateFunction", "\(function),'Role':'\(role(of: party))',\(DenyScene.code)", by: party)
        for (id, principal) in [("service", "events.amazonaws.com"), ("account", "\(Self.id(party.opposite))")] {
            let permission = "'StatementId':'\(id)','Action':'lambda:InvokeFunction','Principal':'\(principal)'"
            try must("lambda:AddPermission", "\(function),\(permission)", by: party)
        }
        guard !unconditional.contains(party) else { return }
        let grant = "'StatementId':'rules','Action':'lambda:InvokeFunction','Principal':'events.amazonaws.com'"
        try must("lambda:AddPermission", "\(function),\(grant),'SourceAccount':'\(Self.id(party.opposite))'", by: party)
    }

    /// Gives a bus the rule `r` for all events, with one target that has these further fields.
    func putRule(on bus: String, of owner: Party, to target: String, _ fields: String = "", by party: Party? = nil)
        throws
    {
        let place = "'EventBusName':'\(arn("events", "event-bus/\(bus)", of: owner))'"
        let pattern = PipeScene.quoted("{'source':[{'prefix':''}]}")
        try must("events:PutRule", "'Name':'r',\(place),'EventPattern':\(pattern)", by: party ?? owner)
        let targets = "'Targets':[{'Id':'t','Arn':'\(target)'\(fields)}]"
        let result = try must("events:PutTargets", "'Rule':'r',\(place),\(targets)", by: party ?? owner)
        try #require(result["FailedEntryCount"]?.integer == 0, "\(result)")
    }

    /// The fields that send the failures of a function somewhere, without a retry.
    static func onFailure(of function: String, to arn: String) -> String {
        "'FunctionName':'\(function)','MaximumRetryAttempts':0,'DestinationConfig':{'OnFailure':{'Destination':'\(arn)'}}"
    }

    /// Lets a worker fail the next invocation of a function; false if there is none.
    @discardableResult
    func failInvocation(of function: String, of party: Party) throws -> Bool {
        let worker = "'FunctionName':'\(function)','Worker':'w'"
        let next = try must("lambda:ReceiveInvocation", "\(worker),'TimeoutSeconds':60,'WaitSeconds':6", by: party)
        guard let id = next["RequestId"]?.string else { return false }
        try must("lambda:ReportInvocation", "\(worker),'RequestId':'\(id)','Error':'{}'", by: party)
        return true
    }

    /// The fields of a PutEvents call with a marked salary.
    func salary(_ mark: String, to bus: String, of party: Party = .owner) -> String {
        let entry = "'Source':'hr','DetailType':'salary','Detail':\(PipeScene.quoted("{'amount':'\(mark)'}"))"
        return "'Entries':[{\(entry),'EventBusName':'\(arn("events", "event-bus/\(bus)", of: party))'}]"
    }

    /// The names of an account's kept queues that have letters.
    func keptQueues(of party: Party) -> [String] {
        cell(of: party).router.deadLetters.keptQueues(of: Self.id(party)).map(\.key.name)
    }
}
