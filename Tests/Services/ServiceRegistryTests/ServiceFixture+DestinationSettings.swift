extension ServiceFixture {
    static let destinationSettings = Self(evidence: "'TimeoutSeconds':30,'RetryStatuses':[404],'Concurrency':2") {
        try destinations.fill($0)
        let settings = "'TimeoutSeconds':30,'RetryStatuses':[404],'Concurrency':2"
        try $0.call("sources", "UpdateApiDestinationSettings", "'Name':'d',\(settings)")
    } read: {
        try $0.send("sources", "DescribeApiDestinationSettings", "'Name':'d'").body
    }
}
