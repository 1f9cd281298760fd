import AWSWire
import AccountMigration
import Assembly
import Authorization
import Cluster
import EventModel
import Membership
import MemoryNode
import Router
import SansIO
import ServiceKit
import Simulation
import Testing

/// Two simulated cells. The owner has the resources of ``DenyScene`` that a policy can open, and alice of another account calls them.
final class PlacementScene {
    enum Placement: CaseIterable {
        case oneCell, twoCells, callerOnEdge, ownerOnEdge, callerMoved, ownerMoved
    }

    private final class Keeper: IdentityKeeper {
        var change: (AccountID, Bool) -> Void = { _, _ in }

        func check(_ account: AccountID, isLeaving: Bool, completion: @escaping (String?) -> Void) { completion(nil) }
        func read(_ account: AccountID, completion: @escaping (Result<[UInt8], MoveFault>) -> Void) {
            completion(.success([1]))
        }
        func add(_ identities: [UInt8], of account: AccountID, completion: @escaping (String?) -> Void) {
            change(account, true)
            completion(nil)
        }
        func withdraw(_ identities: [UInt8], of account: AccountID, completion: @escaping (String?) -> Void) {
            completion(nil)
        }

        func remove(_ account: AccountID, completion: @escaping (String?) -> Void) {
            change(account, false)
            completion(nil)
        }
    }

    let world: World
    let owner: AccountID
    let caller: AccountID
    /// The key of the owner and that of the caller, each with a ciphertext.
    private(set) var keys: [(id: String, blob: String)] = []
    private(set) var retainedBus = ""
    private(set) var machines: [Machine] = []
    private let directory = StaticDirectory()
    private var hosted: [Set<AccountID>] = []
    private var statements = "{'Effect':'Allow','Action':'*','Resource':'*'}"
    private var isOpen = false

    init(_ placement: Placement, seed: UInt64 = 1, startingAfter delay: Duration = .zero) throws {
        world = World(seed: seed)
        if delay > .zero { world.run(for: delay) }
        owner = try #require(AccountID(DenyScene.account))
        caller = try #require(AccountID("444455556666"))
        switch placement {
        case .oneCell, .callerMoved, .ownerMoved:
            hosted = [[owner, caller], [try #require(AccountID(DenyScene.external))]]
        case .twoCells, .callerOnEdge: hosted = [[owner], [caller]]
        case .ownerOnEdge: hosted = [[caller], [owner]]
        }
        let moved = [Placement.callerMoved: caller, .ownerMoved: owner][placement]
        addCell(covering: hosted[0], isEdge: false)
        addCell(
            covering: hosted[1].union(moved.map { [$0] } ?? []),
            isEdge: [.callerOnEdge, .ownerOnEdge].contains(placement)
        )
        declareIdentities()
        try createResources()
        if let moved {
            try cell(0).parts.moves.move(moved, to: "c1")
            for _ in 0..<60 where hosted[0].contains(moved) { world.run(for: .seconds(1)) }
            world.run(for: .seconds(1))
            try #require(hosted[1].contains(moved), "\(String(describing: cell(0).parts.moves.status(of: moved)))")
            declareIdentities()
        }
    }

    private func node(_ index: Int) -> PeerNode {
        let uri = "spiffe://example.com/cell/c\(index)/node/n"
        guard let identity = NodeIdentity(uri: uri) else { preconditionFailure("\(uri) names no node") }
        return PeerNode(identity: identity, endpoint: NodeEndpoint(host: "192.0.2.\(index + 1)", port: 7443))
    }

    private func certificate(ofCell index: Int, covering accounts: Set<AccountID>) -> SimulatedCertificate {
        let names = accounts.sorted().map { "\($0).account.example.com" }
        return world.network.certificates.issue(CertificateIdentity(uris: [node(index).identity.uri], dnsNames: names))
    }

    /// Gives a cell a new certificate.
    func cover(_ accounts: Set<AccountID>, byCell index: Int) {
        machines[index].certificate = certificate(ofCell: index, covering: hosted[index].union(accounts))
        world.network.certificates.changed(machines[index])
        world.run(for: .seconds(1))
    }

    private func addCell(covering accounts: Set<AccountID>, isEdge: Bool) {
        let index = machines.count
        let own = node(index)
        let certificate = certificate(ofCell: index, covering: accounts)
        machines.append(world.addMachine(name: "c\(index)", endpoint: own.endpoint, certificate: certificate))
        let claim = { [directory] (accounts: Set<AccountID>) in
            for account in accounts where !isEdge {
                directory.routes[account] = AccountRoute(cell: CellIdentity(of: own.identity), nodes: [own])
            }
        }
        claim(hosted[index])
        let keeper = Keeper()
        keeper.change = { [unowned self] account, isAdded in
            hosted[index] = isAdded ? hosted[index].union([account]) : hosted[index].subtracting([account])
            cell(index).host(hosted[index])
        }
        machines[index].boot = { [unowned self] machine in
            var plan = ForwardingNode.Plan(hosting: hosted[index], trustDomain: "example.com")
            // Otherwise the buses of a moved account would hold events back until they have a target (decision 11).
            plan.router.peers?.newAccountTime = .zero
            if isEdge { plan.uplinks = [PeerAddress(endpoint: node(0).endpoint, uri: node(0).identity.uri)] }
            plan.prepare = { [unowned self] environment in
                environment.identities = keeper
                environment.cells = { [unowned self] in node($0 == "c0" ? 0 : 1) }
            }
            let cell = ForwardingNode(machine, plan, directory: directory)
            cell.parts.moves.onHostingChange = { [unowned cell] in claim(cell.router.catalog.state.accounts) }
            return cell
        }
        machines[index].start()
        world.run(for: .seconds(1))
    }

    func cell(_ index: Int) -> ForwardingNode {
        guard let cell = machines[index].node as? ForwardingNode else { preconditionFailure("cell \(index) is down") }
        return cell
    }

    func index(of account: AccountID) -> Int { hosted[0].contains(account) ? 0 : 1 }
    func cell(of account: AccountID) -> ForwardingNode { cell(index(of: account)) }

    func arn(_ service: String, _ resource: String, of account: AccountID? = nil) -> String {
        "arn:aws:\(service):us-east-1:\(account ?? owner):\(resource)"
    }

    static func policy(_ statements: String) -> String {
        "{'Version':'2012-10-17','Statement':[\(statements)]}".replacing("'", with: "\"")
    }

    /// A policy as the value of a field.
    static func quoted(_ statements: String) -> String { JSONValue.string(policy(statements)).text }

    /// Gives alice a Deny with these fields beside an Allow of everything, or none.
    func deny(_ fields: String?) {
        permit("{'Effect':'Allow','Action':'*','Resource':'*'}" + (fields.map { ",{'Effect':'Deny',\($0)}" } ?? ""))
    }

    /// Gives alice exactly these statements.
    func permit(_ statements: String) {
        guard statements != self.statements else { return }
        self.statements = statements
        declareIdentities()
    }

    private func declareIdentities() {
        var user = PrincipalDeclaration(kind: .user, name: "alice")
        user.policies = [Self.policy(statements)]
        var role = PrincipalDeclaration(kind: .role, name: "admin", path: "/team/")
        role.policies = [Self.policy("{'Effect':'Allow','Action':'*','Resource':'*'}")]
        let trusted = "{'Service':'lambda.amazonaws.com','AWS':'\(isOpen ? caller : owner)'}"
        role.trustPolicy = Self.policy("{'Effect':'Allow','Action':'sts:*','Principal':\(trusted)}")
        for index in machines.indices {
            let declarations = hosted[index].sorted().map { account in
                var declaration = AccountDeclaration(account: account)
                declaration.principals = [account == owner ? role : user]
                return declaration
            }
            cell(index).router.decider.directory = IdentityDirectory(declarations)
        }
    }

    /// Begins a call of alice, or of an account's root. The result ends a long poll as a client that goes away does.
    @discardableResult
    func begin(_ name: String, _ fields: String, asRootOf root: AccountID? = nil, then: @escaping (APIResult) -> Void)
        -> () -> Void
    {
        let front = cell(of: root ?? caller).parts.front
        var cancel = {}
        let call = APICall(
            caller: root.map { Caller.root(of: $0) }
                ?? .user("arn:aws:iam::\(caller):user/alice", name: "alice", of: caller),
            region: "us-east-1",
            requestID: EventID.make(using: &front.generator),
            now: front.clock.now,
            input: DenyScene.object(fields),
            endpoint: "http://busbar",
            work: WorkBudget(),
            sourceAddress: "192.0.2.200",
            userAgent: "tool",
            onCancel: { cancel = $0 }
        )
        let parts = name.split(separator: ":").map(String.init)
        let service = front.services[parts[0]] ?? front.services.all.first { $0.model.name == parts[0] }
        service?.model.operations[parts[1]]?.run(call, then)
        return { cancel() }
    }

    @discardableResult
    func call(_ name: String, _ fields: String, asRootOf root: AccountID? = nil) -> APIResult {
        var result: APIResult?
        begin(name, fields, asRootOf: root) {
            #expect(result == nil, "\(name) responded twice")
            result = $0
        }
        for step in 0..<400 where result == nil { world.run(for: .milliseconds(1 + step)) }
        return result ?? .failure(.validation("\(name) did not respond"))
    }

    /// Calls an operation as the root of the owner or of another account, which must succeed.
    @discardableResult
    func root(_ name: String, _ fields: String, of account: AccountID? = nil) throws -> JSONObject {
        try call(name, fields, asRootOf: account ?? owner).get() ?? [:]
    }

    /// The code and the message of the error of a call of alice; empty on success.
    func error(_ name: String, _ fields: String) -> String {
        guard case .failure(let error) = call(name, fields) else { return "" }
        return "\(error.kind.shape): \(error.message)"
    }

    private func createResources() throws {
        try root("events:CreateEventBus", "'Name':'b'")
        retainedBus = try root("eventbridgev2:CreateEventBus", "'Name':'log'")["EventBusArn"]?.string ?? ""
        for account in [owner, caller] {
            let id = try root("kms:CreateKey", "", of: account)["KeyMetadata"]?.object?["KeyId"]?.string ?? ""
            let sealed = try root("kms:Encrypt", "'KeyId':'\(id)','Plaintext':'AAAA'", of: account)
            keys.append((id, sealed["CiphertextBlob"]?.string ?? ""))
            try root("sqs:CreateQueue", "'QueueName':'K','tags':{'env':'prod'}", of: account)
            let redrive = #"{\'deadLetterTargetArn\':\'\#(arn("sqs", "K", of: account))\',\'maxReceiveCount\':1}"#
            try root("sqs:CreateQueue", "'QueueName':'source','Attributes':{'RedrivePolicy':'\(redrive)'}", of: account)
        }
        try root("kms:CreateAlias", "'AliasName':'alias/k','TargetKeyId':'\(keys[0].id)'")
        try root("sqs:CreateQueue", "'QueueName':'keyed','Attributes':{'KmsMasterKeyId':'\(keys[0].id)'}")
        let permission = "'StatementId':'owner','Action':'events:PutEvents','Principal':'\(owner)'"
        try root("events:PutPermission", permission, of: caller)
        restore()
    }

    /// Creates what other accounts can delete, unless it exists.
    func restore() {
        for bus in ["b", "default"] {
            call("events:PutRule", "'Name':'r','EventBusName':'\(bus)',\(DenyScene.pattern)", asRootOf: owner)
        }
        for name in ["f", "deployed"] {
            let role = "'Role':'arn:aws:iam::\(owner):role/team/admin'"
            let function = "'FunctionName':'\(name)'"
            call(
                "lambda:CreateFunction",
                "\(function),\(role),'Tags':{'env':'prod'},\(DenyScene.code)",
                asRootOf: owner
            )
            let permission = "'StatementId':'all','Action':'lambda:*','Principal':'\(caller)'"
            if isOpen { call("lambda:AddPermission", "\(function),\(permission)", asRootOf: owner) }
        }
    }

    /// Lets the caller's account do everything that a policy can allow.
    func open() throws {
        isOpen = true
        declareIdentities()
        restore()
        let allow = "'Effect':'Allow','Principal':{'AWS':['\(caller)','\(owner)']}"
        for bus in ["b", "default"] { try setPolicy(ofBus: bus, [allow]) }
        let sharing = Self.quoted("{\(allow),'Action':'events:*','Resource':'*'}")
        try root("eventbridgev2:PutResourcePolicy", "'ResourceArn':'\(retainedBus)','PolicyDocument':\(sharing)")
        for queue in ["K", "keyed"] {
            let policy = Self.quoted("{\(allow),'Action':'sqs:*','Resource':'*'}")
            try root("sqs:SetQueueAttributes", "'QueueUrl':'\(queue)','Attributes':{'Policy':\(policy)}")
        }
        let policy = Self.quoted("{\(allow),'Action':'kms:*','Resource':'*'}")
        try root("kms:PutKeyPolicy", "'KeyId':'\(keys[0].id)','Policy':\(policy)")
    }

    /// The statements get all actions, and the bus and its rules as their resources.
    func setPolicy(ofBus name: String, _ statements: [String]) throws {
        let rules = arn("events", name == "default" ? "rule/*" : "rule/\(name)/*")
        let scope =
            "'Action':['events:*','busbar:TailEvents'],'Resource':['\(arn("events", "event-bus/\(name)"))','\(rules)']"
        let list = statements.enumerated().map { "{'Sid':'s\($0)',\($1),\(scope)}" }.joined(separator: ",")
        try root("events:PutPermission", "'EventBusName':'\(name)','Policy':\(Self.quoted(list))")
    }
}
