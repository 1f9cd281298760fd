import EventModel
import Functions
import SansIO

/// Reads an entry of `functions`: a function that an HTTP URL runs.
enum FunctionURLReader {
    static func function(_ reader: ConfigurationReader) -> FunctionURL? {
        let arn = reader.string("arn")
        let reference = arn.flatMap { ARN($0) }.flatMap { FunctionReference($0) }
        if arn == nil {
            reader.miss("arn")
        } else if reference == nil || reference?.qualifier != nil {
            reader.note("must be the ARN of a function without a qualifier", at: reader.value("arn"), key: "arn")
        }
        let url = reader.string("url")
        if url == nil {
            reader.miss("url")
        } else if url.flatMap({ HTTPClientRequest(method: "POST", url: $0) }) == nil {
            reader.note("must be an http or https URL", at: reader.value("url"), key: "url")
        }
        let timeout = reader.integer("timeoutSeconds", in: 1...900) ?? 60
        let concurrency = reader.integer("concurrency", in: 1...100) ?? 1
        reader.finish()
        guard let function = reference?.function, let url else { return nil }
        return FunctionURL(function, url: url, timeout: .seconds(timeout), concurrency: concurrency)
    }
}
