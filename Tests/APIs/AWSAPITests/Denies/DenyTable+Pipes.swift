extension DenyTable {
    static func pipeRows(_ scene: DenyScene) -> [DenyRow] {
        let arn = scene.arn("pipes", "pipe/p")
        let route = "'Name':'p','Source':'\(scene.arn("sqs", "none"))','Target':'\(scene.arn("sqs", "K"))'"
        let fields = "\(route),'RoleArn':'\(scene.role)','DesiredState':'STOPPED','Tags':{'env':'prod'}"
        scene.root("pipes:CreatePipe", fields)
        let pipe = DenyRow.Resource(arn: arn, spellings: scene.spellings(arn), isTagged: true)
        let role = DenyRow.Resource(arn: scene.role, spellings: scene.spellings(scene.role, anyPartition: true))
        func rows(_ names: String, _ resource: DenyRow.Resource, _ fields: String, action: String? = nil) -> [DenyRow] {
            names.split(separator: " ").map {
                DenyRow(operation: "pipes:\($0)", action: action ?? "pipes:\($0)", resource: resource, fields: fields)
            }
        }
        let group = scene.arn("logs", "log-group:g")
        let logged =
            "\(fields),'LogConfiguration':{'Level':'INFO','CloudwatchLogsLogDestination':{'LogGroupArn':'\(group)'}}"
        return rows("ListPipes", DenyRow.Resource(arn: "*"), "")
            + rows("CreatePipe UpdatePipe", DenyRow.Resource(arn: "*"), logged, action: "logs:CreateLogDelivery")
            + rows("CreatePipe UpdatePipe", DenyRow.Resource(arn: group), logged, action: "logs:PutLogEvents")
            + rows(
                "TagResource UntagResource ListTagsForResource",
                pipe,
                "'resourceArn':'@','tags':{'k':'v'},'tagKeys':['k']"
            )
            + rows("CreatePipe UpdatePipe", role, "\(route),'RoleArn':'@'", action: "iam:PassRole")
            + rows("StartPipe", DenyRow.Resource(arn: scene.role), "'Name':'p'", action: "iam:PassRole")
            + rows("CreatePipe", pipe, fields, action: "pipes:TagResource")
            + rows("CreatePipe UpdatePipe DescribePipe StartPipe StopPipe DeletePipe", pipe, fields)
    }
}
