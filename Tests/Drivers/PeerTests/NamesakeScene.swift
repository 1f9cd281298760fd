import AWSWire
import AccountMigration
import Assembly
import Authorization
import EventModel
import Router
import SansIO
import Simulation
import Testing

/// Account c has the principal `x`, and account a grants to it by name. Account a can move to c's cell.
///
/// JSON is written with single quotes.
final class NamesakeScene {
    enum Grant: CaseIterable {
        case queue, bus, trust
    }

    let moves = AccountMoveScene()
    let kind: PrincipalDeclaration.Kind
    let (owner, holder) = (PeerScene.a, PeerScene.c)
    var peers: PeerScene { moves.peers }
    private(set) var ownersCell = 0
    /// Nil while no principal has the name.
    private(set) var isDeclared: Bool?
    private var noun: String { kind == .user ? "User" : "Role" }
    private static let everything = "{'Statement':{'Effect':'Allow','Action':'*','Resource':'*'}}"

    var arn: String { "arn:aws:iam::\(holder):\(kind.rawValue)/x" }

    init(_ kind: PrincipalDeclaration.Kind) {
        self.kind = kind
        let boot = peers.onBoot
        peers.onBoot = { [unowned self] index, cell in
            boot(index, cell)
            if index == 2 { cell.router.decider.directory = directory }
        }
        peers.renew(2, for: [owner, holder])
        peers.cell(2).router.decider.directory = directory
        let trust = SubscriptionScene.policy("'Effect':'Allow','Action':'sts:*','Principal':{'AWS':'\(owner)'}")
        must("iam:CreateRole", "'RoleName':'guest','AssumeRolePolicyDocument':\(trust)", by: owner)
    }

    private var directory: IdentityDirectory { directory(denying: false) }

    private func directory(denying: Bool) -> IdentityDirectory {
        var principal = PrincipalDeclaration(kind: kind, name: "x")
        principal.policies = [
            Self.everything.replacing("Allow", with: denying ? "Deny" : "Allow").replacing("'", with: "\"")
        ]
        var account = AccountDeclaration(account: holder)
        account.principals = isDeclared == true ? [principal] : []
        return IdentityDirectory([account])
    }

    func create(declared: Bool) {
        isDeclared = declared
        guard !declared else { return peers.cell(2).router.decider.directory = directory }
        let trust = SubscriptionScene.policy("'Effect':'Allow','Action':'sts:*','Principal':{'AWS':'\(holder)'}")
        must("iam:Create\(noun)", "'\(noun)Name':'x'" + (kind == .role ? ",'AssumeRolePolicyDocument':\(trust)" : ""))
        let policy = SubscriptionScene.quoted(Self.everything)
        must("iam:Put\(noun)Policy", "'\(noun)Name':'x','PolicyName':'p','PolicyDocument':\(policy)")
    }

    func delete() {
        let wasDeclared = isDeclared == true
        isDeclared = nil
        guard !wasDeclared else { return peers.cell(2).router.decider.directory = directory }
        must("iam:Delete\(noun)Policy", "'\(noun)Name':'x','PolicyName':'p'")
        must("iam:Delete\(noun)", "'\(noun)Name':'x'")
    }

    func rename(from old: String, to new: String) {
        must("iam:UpdateUser", "'UserName':'\(old)','NewUserName':'\(new)'")
    }

    /// What a stale file and then the newest one do to a declared principal.
    func suspendAndResume() {
        peers.cell(2).router.decider.directory = directory(denying: true)
        peers.run(.seconds(1))
        peers.cell(2).router.decider.directory = directory
    }

    func moveOwner() throws {
        try peers.cell(0).parts.moves.move(owner, to: "c2")
        peers.run(.seconds(20))
        try #require(moves.status?.isMoved == true, "\(moves.status?.text ?? "")")
        ownersCell = 2
    }

    func restart(_ cell: Int) {
        peers.run(.milliseconds(200))
        peers.crash(cell)
        peers.restart(cell)
    }

    /// The owner saves a policy that names the principal.
    func save(_ grant: Grant) {
        let allow = "'Effect':'Allow','Principal':{'AWS':'\(arn)'}"
        switch grant {
        case .queue:
            let policy = SubscriptionScene.policy("\(allow),'Action':'sqs:SendMessage','Resource':'*'")
            must("sqs:SetQueueAttributes", "'QueueUrl':'q','Attributes':{'Policy':\(policy)}", by: owner)
        case .bus:
            let policy = SubscriptionScene.policy("\(allow),'Action':'events:*','Resource':'\(peers.bus(owner).arn)'")
            must("events:PutPermission", "'Policy':\(policy)", by: owner)
        case .trust:
            let policy = SubscriptionScene.policy("\(allow),'Action':'sts:AssumeRole'")
            must("iam:UpdateAssumeRolePolicy", "'RoleName':'guest','PolicyDocument':\(policy)", by: owner)
        }
    }

    /// `allowed`, or the error that the principal gets.
    func use(_ grant: Grant) -> String {
        let (name, fields) =
            switch grant {
            case .queue: ("sqs:SendMessage", "'QueueUrl':'http://localhost/\(owner)/q','MessageBody':'m'")
            case .bus:
                (
                    "events:PutEvents",
                    "'Entries':[{'Source':'s','DetailType':'t','Detail':'{}','EventBusName':'\(peers.bus(owner).arn)'}]"
                )
            case .trust: ("sts:AssumeRole", "'RoleArn':'arn:aws:iam::\(owner):role/guest','RoleSessionName':'visit'")
            }
        var caller = Caller.user(arn, name: "x", of: holder)
        if kind == .role { caller.subject = .role(arn: arn, session: "work", account: holder) }
        switch call(name, fields, as: caller) {
        case .failure(let error): return "\(error.kind.code): \(error.message)"
        case .success(let output):
            return output?["Entries"]?.array?.first?.object?["ErrorCode"]?.string ?? "allowed"
        }
    }

    var allowed: [Grant] { Grant.allCases.filter { use($0) == "allowed" } }

    @discardableResult
    func must(_ name: String, _ fields: String, by account: AccountID? = nil) -> String {
        switch call(name, fields, as: .root(of: account ?? holder)) {
        case .success(let output): return JSONValue.object(output ?? [:]).text
        case .failure(let error):
            Issue.record("\(name) \(fields): \(error.message)")
            return ""
        }
    }

    private func call(_ name: String, _ fields: String, as caller: Caller) -> APIResult {
        let parts = peers.cell(caller.account == owner ? ownersCell : 2).parts
        let names = name.split(separator: ":").map(String.init)
        let call = APICall(
            caller: caller,
            region: "us-east-1",
            requestID: "00000000-0000-4000-8000-000000000000",
            now: parts.router.now,
            input: (try? JSONValue(parsing: Array("{\(fields)}".replacing("'", with: "\"").utf8)))?.object ?? [:],
            endpoint: "http://localhost",
            work: WorkBudget()
        )
        var result: APIResult?
        let operation = parts.front.services.all.first { $0.model.name == names[0] }?.model.operations[names[1]]
        _ = parts.router.clock.schedule(after: .zero, for: .node) { operation?.run(call) { result = $0 } }
        for _ in 0..<6_000 where result == nil { peers.run(.milliseconds(10)) }
        return result ?? .failure(.validation("\(name) did not respond"))
    }
}
