import EventModel
import EventTransform
import SansIO

extension TargetInput {
    /// Renders with the budget of a delivery.
    func render(event: [UInt8], context: TransformContext, maximumBytes: Int = Quotas.maximumEventBytes)
        -> TransformOutcome
    {
        render(event: event, context: context, maximumBytes: maximumBytes, work: WorkBudget())
    }
}
