import Delivery

extension DeliveryFailure {
    /// The codes whose texts never quote a payload or a response.
    private static let plainCodes: Set<String> = [
        "BATCH_ITEM_FAILURES", "CONNECTION_FAILURE", "CROSS_ACCOUNT_INGESTION_FAILED", "FAILED_TO_ASSUME_ROLE",
        "FILTER_TOO_COMPLEX", "INVALID_BATCH_RESPONSE", "LOOP_DETECTED",
    ]
    /// The same, unless they stand for an HTTP status.
    private static let plainCodesInCluster: Set<String> = [
        "NO_PERMISSIONS", "NO_RESOURCE", "RESOURCE_LIMIT_EXCEEDED", "THROTTLING",
    ]

    /// This failure without any text that may quote protected data. The code and an HTTP status remain.
    package func redacted(mayQuoteResponse: Bool, protecting data: String = "data under a KMS key") -> DeliveryFailure {
        guard !isOwn, !isOfLink, !Self.plainCodes.contains(code), !code.hasPrefix("KMS"),
            mayQuoteResponse || !Self.plainCodesInCluster.contains(code)
        else { return self }
        let words = message.split(separator: " ", maxSplits: 4)
        let status =
            words.count == 5 && words[1...3] == ["responded", "with", "status"] ? Int(words[4].prefix(3)) : nil
        let subject = status.map { "The response with status \($0)" } ?? "The text of \(code)"
        var failure = self
        (failure.message, failure.body) = ("\(subject) is hidden, because it may quote \(data).", nil)
        return failure
    }
}
