extension ServiceFixture {
    static let pipes = Self(evidence: "'CurrentState':'RUNNING'") {
        try $0.call("sqs", "CreateQueue", "'QueueName':'piped'")
        let route = "'Source':'\($0.arn("sqs", "piped"))','Target':'\($0.arn("events", "event-bus/default"))'"
        try $0.call(
            "pipes",
            "POST /v1/pipes/p",
            "\(route),'RoleArn':'arn:aws:iam::\($0.account):role/r','Tags':{'k':'v'}"
        )
        try $0.host.advance(by: .seconds(1))
    } read: {
        try $0.send("pipes", "GET /v1/pipes/p").body
    }
}
