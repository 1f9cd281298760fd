import AWSWire
import AccessPolicy
import Advice
import Authorization
import Delivery
import EventModel
import EventPattern
import EventTransform
import Router
import SansIO

/// Tests of patterns, policies, transformers and schedules that the caller supplies. An invalid draft is a result, `problem`, and not an error.
extension InspectionService {
    /// A policy is parsed to check it, and again for the advice.
    private static let policyPasses: Int = 2
    private static let mostWaitingPreviews: Int = 4

    var draftOperations: [DeclaredOperation] {
        [
            operation("TestPattern", on: .account, fields: ["pattern", "events", "subject"]).run(testPattern),
            operation("TestPolicy", on: .account, fields: ["policy", "kind"]).run(testPolicy),
            operation("TestTransformer", on: .account, fields: ["bus", "rule", "target", "event"]).run(testTransformer),
            operation("TestSchedule", on: .account, fields: ["expression", "zone", "start", "end"]).run(testSchedule),
        ]
    }

    private func testPattern(_ request: Call<AccountID>, respond: @escaping Respond) throws(AWSError) {
        let call = request.call
        var input = ConstraintChecker(call.input)
        let limit = router.catalog.state.quotas.eventPatternCharacters
        let text = input.string("pattern", required: true, length: 0...limit) ?? ""
        let events = input.strings("events", element: 0...Quotas.maximumEventBytes) ?? []
        let subjectName: String? = input.string("subject", length: 1...16)
        try input.finish()
        guard let subject = PatternAdvice.Subject(rawValue: subjectName ?? "events") else {
            throw .validation("The subject is events or messages.")
        }
        guard events.count <= 100 else { throw .validation("A call can test at most 100 events.") }
        let pattern: Pattern
        do throws(PatternError) {
            pattern = try Pattern.parse(text, mode: .new, work: call.work)
        } catch {
            return respond(.success(["problem": .string(error.message)]))
        }
        let warnings: JSONValue = Self.json(PatternAdvice.all(on: text, for: subject))
        var results: [JSONValue] = []
        router.clock.inPieces(events[...], for: .account(request.address), of: 1) {
            results.append(.object(Self.compare(Array($0.utf8), with: pattern, call.work)))
        } then: {
            respond(.success(["results": .array(results), "warnings": warnings]))
        }
    }

    private func testPolicy(_ request: Call<AccountID>, respond: @escaping Respond) throws(AWSError) {
        var input: ConstraintChecker = ConstraintChecker(request.call.input)
        let text: String = input.string("policy", required: true, length: 0...PolicyDocument.maximumBytes) ?? ""
        let kindName: String? = input.string("kind", length: 1...16)
        try input.finish()
        guard let kind = PolicyPurpose(rawValue: kindName ?? "resource") else {
            throw .validation("The kind is resource, queue, identity, trust or guardrail.")
        }
        guard request.call.work.spend(Self.policyPasses * PolicyWeight(text).steps) else { throw .workExceeded }
        do throws(PolicyError) {
            _ = try kind.parse(text, mode: .new)
        } catch {
            return respond(.success(["problem": .string(error.description)]))
        }
        respond(.success(["warnings": Self.json(router.decider.advice(onPolicy: text, attachment: kind.attachment))]))
    }

    private static func json(_ advice: [Advice]) -> JSONValue {
        .array(advice.map { .object(["line": .integer($0.line), "text": .string($0.text)]) })
    }

    private static func compare(_ event: [UInt8], with pattern: Pattern, _ work: WorkBudget) -> JSONObject {
        do {
            // Without steps, the whole call fails.
            guard let explanation = try pattern.explain(event, branches: 1, work: work) else { return [:] }
            var result: JSONObject = ["matches": .bool(explanation.matches)]
            let failure = explanation.branches.first?.failure
            result.put("path", failure?.path)
            result.put("reason", failure?.description)
            return result
        } catch {
            return ["matches": false, "reason": "the event is not a JSON object"]
        }
    }

    private func testTransformer(_ request: Call<AccountID>, respond: @escaping Respond) throws(AWSError) {
        let call = request.call
        var input = ConstraintChecker(call.input)
        let target = input.object("target", required: true) ?? [:]
        let event = Array((input.string("event", required: true, length: 0...Quotas.maximumEventBytes) ?? "").utf8)
        let (busName, name) = Self.ruleName(&input)
        try input.finish()
        let bus = BusAddress(region: call.region, account: request.address, name: busName)
        guard JSONFields([], in: event)?.isObject == true else {
            throw .validation("The event is not a JSON object.")
        }
        let context = TransformContext(ruleARN: bus.ruleARN(name), ruleName: name, ingestionTime: call.now)
        var output = JSONObject()
        do throws(TargetInputError) {
            let form: TargetInput = try TargetInput(target)
            if case .expression(let expression) = form {
                let id: String = target["Id"]?.string ?? ""
                let job: ExpressionJob = ExpressionJob(
                    expression,
                    on: event,
                    acceptedAt: call.now,
                    rule: context.ruleARN,
                    target: id
                )
                return preview(job, of: request.address, respond: respond)
            }
            switch form.render(event: event, context: context, work: call.work) {
            case .payload(let bytes): output.put("payload", String(decoding: bytes, as: UTF8.self))
            case .invalid(let bytes):
                output.put("payload", String(decoding: bytes, as: UTF8.self))
                output["problem"] = "The result is not valid JSON, or is too large. The delivery would fail."
            case .tooCostly: return respond(.failure(.workExceeded))
            case .nothing: output["problem"] = "This event produces no input for the target."
            }
        } catch {
            output.put("problem", error.message(targetID: target["Id"]?.string ?? ""))
        }
        respond(.success(output))
    }

    private func preview(_ job: ExpressionJob, of account: AccountID, respond: @escaping Respond) {
        let runner: ExpressionRunner = router.context.expressions
        guard !router.isStrict else {
            return respond(.success(["problem": "strictCompatibility does not allow an expression as InputTemplate."]))
        }
        guard runner.waitingBatches(of: account) < Self.mostWaitingPreviews else {
            return respond(.success(["problem": "Other expressions of the account are being evaluated. Try again."]))
        }
        runner.evaluate([job], of: account, target: nil) { outcomes in
            switch ExpressionJob.payload(of: outcomes[0]) {
            case .success(let bytes): respond(.success(["payload": .string(String(decoding: bytes, as: UTF8.self))]))
            case .failure(let failure): respond(.success(["problem": .string(failure.message.exposed(for: .sender))]))
            }
        }
    }
}
