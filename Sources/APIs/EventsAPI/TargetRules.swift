import AWSWire
import EventModel
import EventTransform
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
        try checkInput(definition, id: id)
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
