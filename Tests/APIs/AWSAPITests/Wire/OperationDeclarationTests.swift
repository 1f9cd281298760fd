import AccessPolicy
import Authorization
import EventModel
import Foundation
import Router
import SansIO
import TestSupport
import Testing

@testable import AWSWire

/// What follows from the declarations of the operations.
@Suite struct OperationDeclarationTests {
    private let scene = DenyScene()
    private var models: [ServiceModel] { scene.api.front.services.all.map(\.model).sorted { $0.name < $1.name } }

    private func list(_ names: some Sequence<String>) -> String {
        var seen: Set<String> = []
        return names.filter { seen.insert($0).inserted }.map { $0.contains(" ") ? $0 : "`\($0)`" }.joined(
            separator: ", "
        )
    }

    private func row(_ name: String, _ operation: ServiceOperation) -> String {
        let own = operation.actions[0]
        let same = operation.actions.filter { $0.name == own.name }
        let further = operation.actions.map(\.name).filter { $0 != own.name }
        let audit = operation.audit.kind == .change ? "each call" : "refusals"
        let types = same.flatMap { $0.resourceTypes.isEmpty ? ["*"] : $0.resourceTypes }
        let cells = [name, list([own.name]), list(types), list(same.flatMap(\.conditionKeys)), list(further), audit]
        return "| \(cells.joined(separator: " | ")) |".replacing("|  |", with: "| |").replacing("|  |", with: "| |")
    }

    private func text(of limits: CallLimits) -> String? {
        switch limits {
        case .immediate, .gated(.standard): return nil
        case .elsewhere(let bound): return bound
        case .gated(let each):
            let size = each.bytes < 1 << 20 ? "\(each.bytes >> 10) KiB" : "\((each.bytes + 1 << 19) >> 20) MiB"
            return "\(each.calls) calls of \(size)"
        }
    }

    private var tables: String {
        var lines = ["## Operations with their own checks", "", "| operation | how it is authorized |", "|---|---|"]
        for model in models {
            for (name, operation) in model.operations.sorted(by: { $0.key < $1.key }) {
                if let reason = operation.exemption { lines.append("| \(model.name) \(name) | \(reason) |") }
            }
        }
        lines += [
            "", "## Operations with their own limits", "",
            "All others have [the standard limits](security-limits.md#parallel-calls).", "",
        ]
        lines += ["| operation | limit |", "|---|---|"]
        for model in models {
            for (name, operation) in model.operations.sorted(by: { $0.key < $1.key }) {
                if let text = text(of: operation.limits) { lines.append("| \(model.name) \(name) | \(text) |") }
            }
        }
        for model in models {
            lines += [
                "", "## \(model.name)", "", "| operation | action | resource | condition keys | also checks | audit |",
            ]
            lines.append("|---|---|---|---|---|---|")
            lines += model.operations.sorted { $0.key < $1.key }.map(row)
        }
        return lines.joined(separator: "\n") + "\n"
    }

    /// `authorization_reference.py` compares the same tables with AWS's authorization reference.
    @Test func theManualListsTheDeclarations() throws {
        let path = ProjectRoot.url.path + "/docs/reference/operations.md"
        let page = try String(contentsOfFile: path, encoding: .utf8)
        let start = try #require(page.firstRange(of: "## Operations with their own checks")).lowerBound
        if ProcessInfo.processInfo.environment["BUSBAR_WRITE_DOCS"] == "1" {
            return try (page[..<start] + tables).write(toFile: path, atomically: true, encoding: .utf8)
        }
        let isCurrent = page[start...] == tables
        #expect(isCurrent, "run BUSBAR_WRITE_DOCS=1 deploy/test AWSAPI --filter theManualListsTheDeclarations")
    }

    /// A verb that reads must not hide a change from the audit log, and the reverse would flood it.
    @Test func onlyOperationsThatReadAreDeclaredAsSuch() {
        let verbs = ["Get", "List", "Describe", "Test", "Simulate", "Filter"]
        for (name, operation) in models.flatMap(\.operations) where operation.audit.kind != .data {
            #expect(verbs.contains(where: name.hasPrefix) == (operation.audit.kind == .read), "\(name)")
        }
    }

    @Test(arguments: [
        ("kms:Decrpyt", "did you mean kms:Decrypt?"), ("iam:CreateAcessKey", "did you mean iam:CreateAccessKey?"),
        ("sqs:SendMessageBatch", "sqs:SendMessageBatch"), ("busbar:TailEvent", "did you mean busbar:TailEvents?"),
        ("kms:CreateGrant", nil), ("iam:CreateLoginProfile", nil), ("events:InvokeApiDestination", nil),
        ("sts:TagSession", nil), ("iam:PassRole", nil), ("logs:CreateLogGroup", nil),
    ])
    func policiesAreCheckedAgainstTheDeclaredActions(action: String, warning: String?) {
        let fault = scene.router.decider.vocabulary.fault(inAction: action)
        #expect(warning.map { fault?.contains($0) == true } ?? (fault == nil), "\(fault ?? "")")
    }

    @Test(arguments: [
        ("sts:AssumeRoleWithWebIdentity", "token.actions.githubusercontent.com:sub", true),
        ("sts:AssumeRole", "sts:ExternalId", true),
        ("lambda:AddPermission", "lambda:Principal", true), ("kms:Decrypt", "kms:ViaService", true),
        ("kms:GenerateDataKey", "kms:EncryptionContext:aws:sqs:arn", true),
        ("kms:DescribeKey", "kms:CallerAccount", true),
        ("events:PutEvents", "events:source", true), ("events:PutRule", "aws:RequestTag/team", true),
        ("busbar:TailEvents", "busbar:Member", true), ("iam:PassRole", "iam:PassedToService", true),
        ("sqs:SendMessage", "aws:SourceVpc", false), ("sqs:SendMessage", "aws:MultiFactorAuthPresent", false),
    ])
    func aKeyThatIsNeverSuppliedGetsAWarning(action: String, key: String, isSupplied: Bool) {
        let provider = "arn:aws:iam::\(DenyScene.account):oidc-provider/token.actions.githubusercontent.com"
        let principal = key.hasSuffix(":sub") ? "{'Federated':'\(provider)'}" : "'*'"
        let statement =
            "'Effect':'Allow','Principal':\(principal),'Action':'\(action)','Resource':'*','Condition':{'StringEquals':{'\(key)':'x'}}"
        let policy = JSONValue.object(DenyScene.object("'Version':'2012-10-17','Statement':[{\(statement)}]")).text
        let warnings = scene.router.decider.warnings(aboutPolicy: policy)
        #expect(warnings.isEmpty == isSupplied, "\(warnings)")
    }

    @Test func aCallerWithoutPermissionsCausesNoCostlyWork() {
        var supplied = 0
        let operation = AWSOperation("Put", on: .account, audit: .data).costlyConditions(["test:key"]) { _ in
            supplied += 1
            return [("test:key", ["value"])]
        }
        let model = ServiceModel(name: "test", protocols: [])
            .serving([operation.returning { _ in nil }], decider: scene.router.decider)
        let caller = Caller.user(scene.alice, name: "alice", of: scene.api.accounts[0])
        let call = APICall(
            caller: caller,
            region: scene.region,
            requestID: "",
            now: .zero,
            input: [:],
            endpoint: "",
            work: WorkBudget()
        )
        var errors: [String?] = []
        for statement in ["'Action':'sqs:*'", "'Action':'*','Condition':{'StringEquals':{'test:key':'value'}}"] {
            scene.permit("{'Effect':'Allow','Resource':'*',\(statement)}")
            model.operations["Put"]?.run(call) { result in
                if case .failure(let error) = result { errors.append(error.kind.code) } else { errors.append(nil) }
            }
        }
        #expect(errors == ["AccessDeniedException", nil] && supplied == 1)
    }
}
