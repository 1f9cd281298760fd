import Arrivals
import Delivery
import EventModel
import Expressions
import SansIO

/// The expressions of a subscriber: its transformer, and those among the parameters of its target (spec: retained-buses §11).
struct SubscriberExpressions {
    /// Why an expression cannot be compiled; the text for the client.
    struct Refusal: Error {
        let text: String
    }

    /// What they give for one event.
    struct Values {
        var transformed: ExpressionResult?
        var parameters: JSONObject
    }

    private let transformer: Expression?
    /// In the order of ``SubscriberTarget/expressions(in:)``.
    private let ofParameters: [Expression]
    private let parameters: JSONObject
    private let subscriber: String
    /// Whether `$events` is an array for the parameters, as for functions and workflows. It has one event.
    private let seesArray: Bool

    init(of revision: TargetRevision) throws(Refusal) {
        let settings: JSONObject = revision.subscriberSettings
        parameters = settings["Parameters"]?.object ?? [:]
        subscriber = revision.ruleARN
        seesArray = ["lambda", "states"].contains(ARN(revision.target.arn)?.service ?? "")
        let template: String? = settings["Transformer"]?.object?["JsonataConfiguration"]?.object?["Expression"]?.string
        transformer = try template.map { text throws(Refusal) in try Self.compile(text, in: "Transformer") }
        ofParameters = try SubscriberTarget.expressions(in: .object(parameters)).map { text throws(Refusal) in
            try Self.compile(text, in: "InvokeConfiguration")
        }
    }

    private static func compile(_ template: String, in place: String) throws(Refusal) -> Expression {
        guard template.unicodeScalars.count <= Expression.usualLength else {
            throw Refusal(text: "An expression in \(place) has more than \(Expression.usualLength) characters")
        }
        do throws(ExpressionError) { return try Expression(template: template) } catch {
            throw Refusal(text: "The expression \(template.prefix(60)) in \(place) is not valid: \(error)")
        }
    }

    /// The number of ``jobs(for:)`` of each event.
    var jobCount: Int { (transformer == nil ? 0 : 1) + (ofParameters.isEmpty ? 0 : 1) }

    /// Time and chance follow from the event, so that each attempt and each redrive gets the same results.
    func jobs(for document: RetainedDocument) -> [ExpressionJob] {
        let event: ExpressionInput.Event = ExpressionInput.Event(
            data: Array(document.data),
            metadata: Array(document.metadata),
            systemMetadata: Array(document.systemMetadata)
        )
        let time: Timestamp = document[.ingestionTime].flatMap { Timestamp(rfc3339: $0) } ?? .zero
        let identity: [UInt8] = Array("\(subscriber) \(document[.eventID] ?? "")".utf8)
        var jobs: [ExpressionJob] = []
        if let transformer {
            jobs.append(ExpressionJob([transformer], on: .one(event), acceptedAt: time, identity: identity))
        }
        guard !ofParameters.isEmpty else { return jobs }
        let events: ExpressionInput.Events = seesArray ? .batch([event]) : .one(event)
        return jobs + [ExpressionJob(ofParameters, on: events, acceptedAt: time, identity: identity + [0])]
    }

    /// Reads the outcomes of the jobs of one event.
    func values(_ outcomes: ArraySlice<ExpressionJob.Outcome>) throws(DeliveryFailure) -> Values {
        var results: ArraySlice<ExpressionResult> = []
        for outcome in outcomes {
            switch outcome {
            case .success(let some): results += some
            case .failure(var failure):
                if !failure.isRetryable { failure.code = Self.failureCode }
                throw failure
            }
        }
        let transformed: ExpressionResult? = transformer == nil ? nil : results.popFirst()
        guard transformed?.bytes.isEmpty != true else { throw Self.failure("The transformer gave an empty string.") }
        guard !results.isEmpty else { return Values(transformed: transformed, parameters: parameters) }
        guard results.allSatisfy({ $0.isString }) else {
            throw Self.failure("An expression in the parameters of the target gave no string. Use $string().")
        }
        let filled: JSONObject = Self.fill(.object(parameters), with: &results).object ?? [:]
        if let text = filled["InvocationTimeoutSeconds"]?.string, !text.isEmpty, !(1...30).contains(Int(text) ?? 0) {
            throw Self.failure("InvocationTimeoutSeconds must be a number from 1 to 30.")
        }
        return Values(transformed: transformed, parameters: filled)
    }

    /// The code that a rule has for an input that it cannot make.
    private static let failureCode: String = "INVALID_JSON"

    private static func failure(_ text: String) -> DeliveryFailure { .permanent(failureCode, text) }

    private static func fill(_ value: JSONValue, with results: inout ArraySlice<ExpressionResult>) -> JSONValue {
        switch value {
        case .object(var object):
            for index in object.members.indices {
                object.members[index].key = fill(.string(object.members[index].key), with: &results).string ?? ""
                object.members[index].value = fill(object.members[index].value, with: &results)
            }
            return .object(object)
        case .array(let elements): return .array(elements.map { fill($0, with: &results) })
        default:
            guard value.string.map(SubscriberTarget.isExpression) == true, let result = results.popFirst() else {
                return value
            }
            return .string(String(decoding: result.bytes, as: UTF8.self))
        }
    }
}
