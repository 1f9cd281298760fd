import AWSWire
import EventModel

extension IgnoredField {
    static var schedules: [IgnoredField] {
        let changes = ["CreateSchedule", "UpdateSchedule"]
        return [
            .targetParameters("Target.EcsParameters", of: changes),
            .targetParameters("Target.SageMakerPipelineParameters", of: changes),
            .targetParameters("Target.EventBridgeParameters", of: changes) { $0.service == "events" },
            .targetParameters("Target.KinesisParameters", of: changes) { $0.service == "kinesis" },
            .targetParameters("Target.SqsParameters", of: changes) { $0.service == "sqs" || $0.service == "sns" },
        ]
    }
}
