import AWSWire
import Authorization
import EventModel
import MemoryPorts
import Router
import SansIO
import Testing

/// Grants and Denies of resource policies stay with a user, whatever it is called.
@Suite struct PrincipalBindingTests {
    private let scene = DenyScene()
    private let users = "arn:aws:iam::\(DenyScene.account):user"
    private let everything = "{'Effect':'Allow','Action':'*','Resource':'*'}"

    init() { create("eve") }

    private func create(_ name: String) {
        scene.root("iam:CreateUser", "'UserName':'\(name)'")
        scene.root(
            "iam:PutUserPolicy",
            "'UserName':'\(name)','PolicyName':'p','PolicyDocument':'\(policy(everything))'"
        )
    }

    private func recreate(_ name: String) {
        scene.root("iam:DeleteUserPolicy", "'UserName':'\(name)','PolicyName':'p'")
        scene.root("iam:DeleteUser", "'UserName':'\(name)'")
        create(name)
    }

    private func policy(_ statements: String...) -> String {
        "{'Version':'2012-10-17','Statement':[\(statements.joined(separator: ","))]}".replacing("'", with: #"\'"#)
    }

    private func statement(_ effect: String, _ principal: String, _ action: String = "*") -> String {
        "{'Effect':'\(effect)','Principal':{'AWS':'\(principal)'},'Action':'\(action)','Resource':'*'}"
    }

    private func makeKey(_ policy: String) -> String {
        let fields = "'Policy':'\(policy)','BypassPolicyLockoutSafetyCheck':true"
        scene.api.encrypt()
        return scene.root("kms:CreateKey", fields)["KeyMetadata"]?.object?["Arn"]?.string ?? ""
    }

    private func setQueuePolicy(_ statement: String) {
        scene.root("sqs:SetQueueAttributes", "'QueueUrl':'K','Attributes':{'Policy':'\(policy(statement))'}")
    }

    private func may(_ user: String, _ action: String, _ resource: String) throws -> Bool {
        try scene.explain(action, resource, as: users + user)
    }

    @Test(arguments: [("'NewPath':'/x/'", "/x/eve"), ("'NewUserName':'mallory'", "/mallory")])
    func aDenyFollowsAUser(change: String, user: String) throws {
        let deny = statement("Deny", "\(users)/eve")
        let key = makeKey(policy(statement("Allow", DenyScene.account), deny))
        setQueuePolicy(deny)
        create("other")
        scene.root("iam:UpdateUser", "'UserName':'eve',\(change)")
        for (action, resource) in [("kms:Decrypt", key), ("sqs:SendMessage", scene.arn("sqs", "K"))] {
            #expect(try !may(user, action, resource) && may("/other", action, resource))
        }
    }

    @Test func parallelRenamesLeaveTheDenyAndTheGrantWithTheUser() throws {
        setQueuePolicy(statement("Deny", "\(users)/eve"))
        let key = makeKey(policy(statement("Allow", "\(users)/eve")))
        var renamed = 0
        for index in 1...6 {
            scene.begin("iam:UpdateUser", "'UserName':'eve','NewPath':'/p\(index)/'", asRoot: true) {
                if case .success = $0 { renamed += 1 }
            }
        }
        scene.api.shard.advance(by: .seconds(1))
        let path = try #require(scene.root("iam:GetUser", "'UserName':'eve'")["User"]?.object?["Path"]?.string)
        #expect(renamed == 6 && path != "/")
        #expect(
            try !may("\(path)eve", "sqs:SendMessage", scene.arn("sqs", "K")) && may("\(path)eve", "kms:Decrypt", key)
        )
    }

    @Test func aNameThatIsTakenDuringARenameGetsNoGrant() throws {
        let key = makeKey(policy(statement("Allow", "\(users)/eve")))
        var errors: [String] = []
        for (operation, fields) in [
            ("UpdateUser", "'UserName':'eve','NewUserName':'new'"), ("CreateUser", "'UserName':'new'"),
        ] {
            scene.begin("iam:\(operation)", fields, asRoot: true) { if case .failure = $0 { errors.append(operation) } }
        }
        scene.api.shard.advance(by: .seconds(1))
        create("eve")
        #expect(errors == ["CreateUser"])
        #expect(try may("/new", "kms:Decrypt", key) && !may("/eve", "kms:Decrypt", key))
    }

    @Test func aNamesakeGetsNoGrantOfAKeyUnlessTheKeyWouldBeLost() throws {
        let grant = statement("Allow", "\(users)/eve")
        let shared = makeKey(policy(grant, statement("Allow", scene.alice, "kms:PutKeyPolicy")))
        let own = makeKey(policy(grant, statement("Allow", scene.alice, "kms:Decrypt")))
        recreate("eve")
        #expect(try !may("/eve", "kms:Decrypt", shared) && may("/eve", "kms:PutKeyPolicy", own))
    }

    @Test func anotherCellLearnsTheFormerNames() {
        scene.root("iam:UpdateUser", "'UserName':'eve','NewUserName':'mallory'")
        let (account, arn) = (scene.api.accounts[0], "\(users)/mallory")
        let session = scene.router.decider.remoteSession(of: .principal(arn: arn, account: account))
        let statements = [statement("Allow", DenyScene.account), statement("Deny", "\(users)/eve")]
        let text = policy(statements[0], statements[1]).replacing(#"\'"#, with: "\"")
        let queue = PolicyResource(
            arn: "arn:aws:sqs:us-east-1:444455556666:q",
            account: scene.api.accounts[1],
            region: "us-east-1",
            policy: text
        )
        let verdicts = ["", session].map { session in
            let sender = RemotePrincipal(account: account, name: arn, session: session, sourceARN: "")
            #expect(sender.fault == nil)
            let request = sender.request(
                "sqs:SendMessage",
                on: queue,
                organization: .unstated,
                host: scene.router.context
            )
            return scene.router.decider.decide(request, work: WorkBudget()).isAllowed
        }
        #expect(verdicts == [true, false])
    }

    @Test func formerNamesAreLimited() {
        for index in 0..<FormerNames.maximum {
            scene.root(
                "iam:UpdateUser",
                "'UserName':'\(index == 0 ? "eve" : "u\(index)")','NewUserName':'u\(index + 1)'"
            )
        }
        let last = "'UserName':'u\(FormerNames.maximum)','NewUserName':'eve'"
        #expect(scene.error("iam:UpdateUser", last).contains("FormerNamesPerUser"))
    }
}
