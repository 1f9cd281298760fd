import EventModel

extension APIFront {
    /// The status and the code for the events that were refused; nil when all were taken. One that can be taken later decides
    /// for all, because the sender would otherwise drop it. One that is refused for itself would be refused again.
    package static func refusal(in output: JSONObject) -> (status: Int, code: String?)? {
        let codes = output["Entries"]?.array?.compactMap { $0.object?["ErrorCode"]?.string } ?? []
        let temporary = [("InternalFailure", 503), (AWSErrorKind.throttling.code, 429)].first { codes.contains($0.0) }
        if let (code, status) = temporary { return (status, code) }
        if let code = codes.first(where: { $0.hasPrefix("KMS") }) { return (503, code) }
        return codes.first.map { (400, $0) }
    }
}
