extension DenyTable {
    static func brokerSourceRows(_ scene: DenyScene) -> [DenyRow] {
        let fields =
            "'Name':'m','Kind':'mqtt','Url':'mqtts://broker.example.com','Settings':{'Topics':['t'],'DeadLetterQueue':'K'}"
        scene.root("sources:CreateSource", fields)
        func rows(_ names: String, _ resource: DenyRow.Resource, action: String? = nil) -> [DenyRow] {
            names.split(separator: " ").map {
                DenyRow(
                    operation: "sources:\($0)",
                    action: action ?? "busbar:\($0)",
                    resource: resource,
                    fields: fields
                )
            }
        }
        let bus = DenyRow.Resource(arn: scene.arn("events", "event-bus/default"), isTagged: true)
        let queue = DenyRow.Resource(arn: scene.arn("sqs", "K"), isTagged: true)
        let source = DenyRow.Resource(arn: scene.arn("events", "mqtt-source/m"))
        return rows("CreateSource UpdateSource ResumeSource", bus, action: "events:PutEvents")
            + rows("CreateSource UpdateSource ResumeSource", queue, action: "sqs:SendMessage")
            + rows(
                "CreateSource UpdateSource DescribeSource RotateSourceSecret PauseSource ResumeSource DeleteSource",
                source
            )
    }
}
