import AWSWire
import EventModel
import EventTransform
import Expressions
import Router

/// The business rules of PutTargets for one target (spec: patterns §4.7, control §4.3).
enum TargetRules {
    static func check(
        _ definition: JSONObject,
        id: String,
        arn text: String,
        bus: BusAddress,
        router: EventRouter
    ) throws(AWSError) {
        let arn = try Self.arn(text)
        do throws(TargetFault) {
            try router.checkTarget(id: id, arn: arn, definition: definition, on: bus)
        } catch {
            switch error {
            case .invalid(let text): throw .validation(text)
            case .unsupported(let text): throw AWSError(.unsupported, text)
            }
        }
        if router.isStrict { try refuseExpression(definition, id: id) }
        try checkInput(definition, id: id)
        if router.isStrict { try refuseQuotedNames(definition, id: id) }
    }

    private static func refuseExpression(_ definition: JSONObject, id: String) throws(AWSError) {
        guard Expression.isExpression(definition["InputTransformer"]?.object?["InputTemplate"]?.string ?? "") else {
            return
        }
        throw .validation("InputTemplate for target \(id) is an expression, which strictCompatibility does not allow.")
    }

    /// EventBridge takes other parameters that are no path for constants.
    private static func refuseQuotedNames(_ definition: JSONObject, id: String) throws(AWSError) {
        let paths: [JSONValue?] = [
            definition["InputPath"], definition["InputTransformer"]?.object?["InputPathsMap"],
            definition["KinesisParameters"],
        ]
        guard InputPath.hasQuotedName(in: .array(paths.compactMap { $0 })) else { return }
        throw .validation("A path of target \(id) has a name in quotes, which strictCompatibility does not allow.")
    }

    static func arn(_ text: String) throws(AWSError) -> ARN {
        guard let arn = ARN.ofResource(text) else {
            throw .validation("Parameter \(text) is not valid. Reason: Provided Arn is not in correct format.")
        }
        return arn
    }

    static func checkInput(_ definition: JSONObject, id: String) throws(AWSError) {
        do throws(TargetInputError) {
            _ = try TargetInput(definition)
        } catch {
            throw .validation(error.message(targetID: id))
        }
    }
}
