import AWSWire
import AccessPolicy
import Authorization
import EventModel
import Router
import Simulation
import TestSupport
import Testing

/// Where two accounts are changes no result. The calls are the rows of ``DenyTable``, which has every operation.
@Suite struct PlacementTests {
    /// A call of alice that names something of the owner. `KEY0` and `BLOB0` are the owner's, `KEY1` and `BLOB1` her own.
    /// `BUS0` is the owner's retained bus.
    private struct Call: Hashable {
        var operation: String
        var fields: String
        /// The fields of a Deny that concerns it.
        var deny: String
    }

    private struct Trial: Hashable {
        enum Kind { case withoutPermission, denied, allowed }

        var call: Call
        var kind: Kind
    }

    /// The leaves of an output, or the error, by their path.
    private typealias Outcome = [String: String]

    private static func calls() -> [Call] {
        let scene = DenyScene()
        let table = DenyTable(scene).rows
        let key = String(table.first { $0.operation == "kms:Encrypt" }?.resource.arn.suffix(36) ?? "")
        let bus = table.first { $0.operation == "eventbridgev2:PutEvents" }?.resource.arn.suffix(25) ?? ""
        var seen: Set<Call> = []
        return (table + furtherRows(scene)).flatMap { row in
            let spellings = row.resource.spellings + (row.fields.contains("'@'") ? [row.resource.arn] : [])
            return spellings.filter { !$0.contains("arn:aws-") }.map { spelling in
                let fields = row.fields.replacing("@", with: spelling).replacing(key, with: "KEY0")
                    .replacing(bus, with: "BUS0")
                    .replacing(/'CiphertextBlob':'[^']{6,}'/, with: "'CiphertextBlob':'BLOB0'")
                    .replacing(
                        "'FunctionName':'deployed'",
                        with: "'FunctionName':'\(scene.arn("lambda", "function:deployed"))'"
                    )
                    .replacing("'QueueUrl':'keyed'", with: "'QueueUrl':'/\(DenyScene.account)/keyed'")
                let deny = "'Action':'\(row.action)','Resource':'\(row.resource.arn.replacing(key, with: "KEY0"))'"
                return Call(operation: row.operation, fields: fields, deny: deny.replacing(bus, with: "BUS0"))
            }
        }
        .filter { $0.fields.contains(DenyScene.account) || $0.fields.contains("BLOB0") }
        // IAM acts only on the caller's own account, whichever ARNs its fields contain.
        .filter { (call: Call) -> Bool in !call.operation.hasPrefix("iam:") }
        // The key of a resource must be one of its own account. Only a cell that has another account's key can refuse it.
        .filter { !$0.fields.lowercased().contains(/'kmskey\w+':/) && seen.insert($0).inserted }
    }

    /// Calls that name resources of both accounts, or the owner in a field of its own.
    private static func furtherRows(_ scene: DenyScene) -> [DenyRow] {
        let own = { scene.arn($0, $1, of: "444455556666") }
        let (queue, key) = (scene.arn("sqs", "K"), scene.arn("kms", "key/KEY0"))
        let target = "'Targets':[{'Id':'t','Arn':'\(own("events", "event-bus/default"))'}]"
        let rule = "'Rule':'r','EventBusName':'\(scene.arn("events", "event-bus/b"))'"
        let outwards = "'CiphertextBlob':'BLOB1','DestinationKeyId':'\(key)'"
        let inwards = "'CiphertextBlob':'BLOB0','DestinationKeyId':'KEY1'"
        return [
            (
                "sqs:GetQueueUrl", "sqs:GetQueueUrl", queue,
                "'QueueName':'K','QueueOwnerAWSAccountId':'\(DenyScene.account)'"
            ),
            (
                "sqs:StartMessageMoveTask", "sqs:SendMessage", queue,
                "'SourceArn':'\(own("sqs", "K"))','DestinationArn':'\(queue)'"
            ),
            ("events:PutTargets", "events:PutEvents", own("events", "event-bus/default"), "\(rule),\(target)"),
            ("lambda:UpdateFunctionCode", "iam:PassRole", scene.role, "'FunctionName':'deployed','ZipFile':'AAAA'"),
            ("events:PutTargets", "events:PutTargets", "*", "\(rule),\(target)"),
            ("kms:ReEncrypt", "kms:ReEncryptFrom", "*", outwards), ("kms:ReEncrypt", "kms:ReEncryptTo", key, outwards),
            ("kms:ReEncrypt", "kms:ReEncryptFrom", key, inwards), ("kms:ReEncrypt", "kms:ReEncryptTo", "*", inwards),
            (
                "lambda:GetFunction", "lambda:ListTags", "*",
                "'FunctionName':'\(scene.arn("lambda", "function:deployed"))'"
            ),
        ].map { DenyRow(operation: $0, action: $1, resource: .init(arn: $2), fields: $3) }
    }

    private func outcome(of call: Call, in scene: PlacementScene, isDenied: Bool = false) -> Outcome {
        let fill = { (text: String) in
            scene.keys.enumerated().reduce(text.replacing("BUS0", with: scene.retainedBus.suffix(25))) {
                $0.replacing("KEY\($1.offset)", with: $1.element.id).replacing(
                    "BLOB\($1.offset)",
                    with: $1.element.blob
                )
            }
        }
        scene.deny(isDenied ? fill(call.deny) : nil)
        var leaves: Outcome = [:]
        func add(_ value: JSONValue, at path: String) {
            if let members = value.object?.members, !members.isEmpty {
                for member in members { add(member.value, at: "\(path).\(member.key)") }
            } else if let elements = value.array, !elements.isEmpty {
                for (index, element) in elements.enumerated() { add(element, at: "\(path).\(index)") }
            } else {
                leaves[path] = scene.keys.reduce(value.text.replacing(scene.retainedBus.suffix(25), with: "BUS")) {
                    $0.replacing($1.id, with: "KEY")
                }
            }
        }
        switch scene.call(call.operation, fill(call.fields)) {
        case .success(let output):
            add(.object(output ?? [:]), at: "output")
            if call.operation.contains(":Delete") { scene.restore() }
            // Lets a move task end.
            if call.operation.contains(":Start") { scene.world.run(for: .seconds(1)) }
        case .failure(let error):
            add(.object(["code": .string(error.kind.code), "message": .string(error.message)]), at: "error")
        }
        return leaves
    }

    /// Makes calls with the owner's permission. Those that are `working` are made without it too, and under their Deny.
    private func outcomes(of calls: [Call], working: Set<Call>, in scene: PlacementScene) throws -> [Trial: Outcome] {
        var all: [Trial: Outcome] = [:]
        for call in calls where working.contains(call) {
            all[Trial(call: call, kind: .withoutPermission)] = outcome(of: call, in: scene)
        }
        try scene.open()
        for call in calls {
            if working.contains(call) {
                all[Trial(call: call, kind: .denied)] = outcome(of: call, in: scene, isDenied: true)
            }
            all[Trial(call: call, kind: .allowed)] = outcome(of: call, in: scene)
        }
        return all
    }

    /// The calls that need the owner's permission are all that can carry a message from one account to the other.
    @Test(arguments: TestScale.isLong ? [PlacementScene.Placement.oneCell, .twoCells] : [.twoCells])
    func theDocumentedGuardrailStopsEveryCallAcrossItsOrganization(placement: PlacementScene.Placement) throws {
        let (open, closed) = (try PlacementScene(placement), try PlacementScene(placement))
        try open.open()
        let acme = GuardrailOperator.acme
        func errors(of calls: [Call], _ known: [AccountID: AccountPlace]) -> [String?] {
            for index in open.machines.indices {
                let decider = open.cell(index).router.decider
                GuardrailOperator(known).enforce(GuardrailOperator.perimeter, on: "o-acme", in: decider)
            }
            return calls.map { call in
                let leaves = outcome(of: call, in: open)
                return leaves["error.code"].map { "\($0) \(leaves["error.message"] ?? "")" }
            }
        }
        var seen: Set<String> = []
        let calls = Self.calls().filter { seen.insert($0.operation + $0.fields).inserted }
        let crossing = zip(calls, errors(of: calls, [open.owner: acme, open.caller: acme])).filter { call, error in
            #expect(error?.contains("guardrail") != true, "\(call.operation) \(call.fields)")
            return error == nil && outcome(of: call, in: closed)["error.code"] != nil
        }.map(\.0)
        let expected =
            "events:PutEvents events:TailEvents sqs:SendMessage sqs:ReceiveMessage lambda:Invoke sts:AssumeRole"
        #expect(Set(expected.split(separator: " ").map(String.init)).subtracting(crossing.map(\.operation)) == [])
        let cases: [([AccountID: AccountPlace], String)] = [
            ([open.owner: acme], "resource control policy: guardrail g"),
            ([open.caller: acme], "service control policy: guardrail g"),
            ([open.caller: acme, open.owner: .unknown], #""ServiceUnavailable" "Access cannot be decided yet"#),
        ]
        // A cell always knows the organizations of its own accounts.
        for (known, text) in cases.dropLast(placement == .oneCell ? 1 : 0) {
            for (call, error) in zip(crossing, errors(of: crossing, known)) {
                #expect(error?.contains(text) == true, "\(call.operation) \(call.fields): \(error ?? "allowed")")
            }
        }
    }

    @Test(arguments: TestScale.isLong ? [PlacementScene.Placement.oneCell, .twoCells] : [.oneCell])
    func aSuspensionStopsEveryCallThatNeedsTheOwnersPermission(placement: PlacementScene.Placement) throws {
        let open = try PlacementScene(placement)
        let closed = try PlacementScene(placement)
        try open.open()
        var seen: Set<String> = []
        let crossing = Self.calls().filter { call in
            seen.insert(call.operation + call.fields).inserted && outcome(of: call, in: open)["error.code"] == nil
                && outcome(of: call, in: closed)["error.code"] != nil
        }
        #expect(Set(crossing.map(\.operation)).isSuperset(of: ["kms:ReEncrypt", "sqs:StartMessageMoveTask"]))
        // Some of the calls have changed the policies of the buses.
        try open.open()
        open.cell(of: open.owner).router.suspend(open.owner, reason: "unpaid") { #expect($0 == .success(true)) }
        open.world.run(for: .seconds(1))
        for call in crossing {
            let leaves = outcome(of: call, in: open)
            #expect(
                leaves.values.contains { $0.contains("is suspended") },
                "\(call.operation) \(call.fields): \(leaves)"
            )
        }
    }

    @Test func everyOperationGivesTheSameResultInEachPlacement() throws {
        let calls = Self.calls()
        let first = try outcomes(of: calls, working: [], in: PlacementScene(.oneCell))
        let working = Set(first.filter { $0.value["error.code"] == nil }.keys.map(\.call))
        let expected = """
            events:PutRule events:PutTargets events:DeleteRule events:TagResource events:DescribeEventBus events:TailEvents \
            events:PutEvents sqs:SendMessage sqs:ReceiveMessage sqs:StartMessageMoveTask lambda:Invoke lambda:UpdateFunctionCode \
            lambda:CreateAlias lambda:TagResource kms:Encrypt kms:Decrypt kms:ReEncrypt kms:DescribeKey sts:AssumeRole \
            eventbridgev2:PutEvents eventbridgev2:PutRawEvents eventbridgev2:DescribeEventBus
            """
        #expect(Set(expected.split(separator: " ").map(String.init)).subtracting(working.map(\.operation)) == [])

        // What differs between two runs in one cell is an ID or a time.
        let reference = try outcomes(of: calls, working: working, in: PlacementScene(.oneCell))
        let later = try PlacementScene(.oneCell, seed: 2, startingAfter: .seconds(61))
        later.world.run(for: .seconds(61))
        let other = try outcomes(of: calls.filter(working.contains), working: working, in: later)
        for placement in PlacementScene.Placement.allCases where placement != .oneCell {
            // A call that no policy can open takes the same way as the others, so one placement is enough for it.
            let chosen = placement == .twoCells ? calls : calls.filter(working.contains)
            for (trial, got) in try outcomes(of: chosen, working: working, in: PlacementScene(placement)) {
                let wanted = try #require(reference[trial])
                let paths = Set(wanted.keys).union(got.keys).sorted().filter { path in
                    let varies = path.hasPrefix("output") && other[trial].map { $0[path] != wanted[path] } == true
                    return varies ? got[path] == nil : got[path] != wanted[path]
                }
                guard !paths.isEmpty else { continue }
                let lines = paths.prefix(4).map { "\($0): \(got[$0] ?? "absent") instead of \(wanted[$0] ?? "absent")" }
                let call = "\(trial.call.operation) {\(trial.call.fields)}"
                Issue.record("\(placement), \(trial.kind): \(call): \(lines.joined(separator: "; "))")
            }
        }
    }
}
