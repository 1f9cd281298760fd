import AWSWire
import EventModel
import Metrics
import SansIO

/// Reads the members of a CloudWatch request. `null` counts as absent.
struct MetricInput {
    let object: JSONObject
    /// Where the object is in the request, with a dot behind it; empty for the request itself.
    var place = ""

    init(_ object: JSONObject, at place: String = "") {
        self.object = object
        self.place = place
    }

    private func member(_ name: String) -> JSONValue? {
        guard let value = object[name], !value.isNull else { return nil }
        return value
    }

    private func mistyped(_ name: String, _ expected: String) -> AWSError {
        AWSError(.serialization, "\(place)\(name) must be \(expected).")
    }

    func invalid(_ name: String, _ reason: String) -> AWSError {
        AWSError(.invalidMetricParameter, "The parameter \(place)\(name) \(reason)")
    }

    func required<Value>(_ name: String, _ value: Value?) throws(AWSError) -> Value {
        guard let value else {
            throw AWSError(.missingMetricParameter, "The parameter \(place)\(name) is required.")
        }
        return value
    }

    func string(_ name: String, longest: Int = 255) throws(AWSError) -> String? {
        guard let value = member(name) else { return nil }
        guard let text = value.string else { throw mistyped(name, "a string") }
        guard 1...longest ~= text.utf16.count else { throw invalid(name, "must have 1 to \(longest) characters.") }
        return text
    }

    func integer(_ name: String, _ range: ClosedRange<Int>) throws(AWSError) -> Int? {
        guard let value = member(name) else { return nil }
        guard let number = value.integer else { throw mistyped(name, "an integer") }
        guard range ~= number else {
            throw invalid(name, "must be between \(range.lowerBound) and \(range.upperBound).")
        }
        return number
    }

    func bool(_ name: String) throws(AWSError) -> Bool? {
        guard let value = member(name) else { return nil }
        guard let flag = value.bool else { throw mistyped(name, "a boolean") }
        return flag
    }

    func object(_ name: String) throws(AWSError) -> MetricInput? {
        guard let value = member(name) else { return nil }
        guard let object = value.object else { throw mistyped(name, "an object") }
        return MetricInput(object, at: "\(place)\(name).")
    }

    func list(_ name: String, longest: Int) throws(AWSError) -> [JSONValue] {
        guard let value = member(name) else { return [] }
        guard let elements = value.array else { throw mistyped(name, "a list") }
        guard elements.count <= longest else { throw invalid(name, "must have at most \(longest) elements.") }
        return elements
    }

    func objects(_ name: String, longest: Int) throws(AWSError) -> [MetricInput] {
        var inputs: [MetricInput] = []
        for (index, element) in try list(name, longest: longest).enumerated() {
            guard let object = element.object else { throw mistyped(name, "a list of objects") }
            inputs.append(MetricInput(object, at: "\(place)\(name).member.\(index + 1)."))
        }
        return inputs
    }

    func strings(_ name: String, longest: Int) throws(AWSError) -> [String] {
        var texts: [String] = []
        for element in try list(name, longest: longest) {
            guard let text = element.string else { throw mistyped(name, "a list of strings") }
            texts.append(text)
        }
        return texts
    }

    /// The dimensions of a metric.
    func dimensions() throws(AWSError) -> [(name: String, value: String)] {
        var dimensions: [(name: String, value: String)] = []
        for input in try objects("Dimensions", longest: 30) {
            let name = try input.required("Name", input.string("Name"))
            dimensions.append((name, try input.required("Value", input.string("Value", longest: 1_024))))
        }
        return dimensions
    }

    /// The period in seconds.
    func period() throws(AWSError) -> Int {
        let period = try required("Period", integer("Period", 1...86_400))
        guard period % 60 == 0 || [1, 5, 10, 30].contains(period) else {
            throw invalid("Period", "must be 1, 5, 10, 30 or a multiple of 60.")
        }
        return period
    }

    /// The times from `StartTime` until before `EndTime`.
    func times() throws(AWSError) -> (start: Timestamp, end: Timestamp) {
        let start = try time("StartTime")
        let end = try time("EndTime")
        guard start < end else { throw invalid("StartTime", "must be earlier than the parameter EndTime.") }
        return (start, end)
    }

    private func time(_ name: String) throws(AWSError) -> Timestamp {
        let value = try required(name, member(name))
        guard let seconds = value.double, 0...253_402_300_799 ~= seconds else {
            throw invalid(name, "must be a time, such as 2026-01-31T12:00:00Z.")
        }
        return Timestamp(milliseconds: Int64(seconds * 1_000))
    }

    /// The statistic with a name of this request.
    func statistic(_ text: String, _ name: String) throws(AWSError) -> Statistic {
        guard let statistic = Statistic(text) else {
            let names = Statistic.names.joined(separator: ", ")
            throw invalid(name, "must be \(names) or a percentile from p0 to p100, and not \(text).")
        }
        return statistic
    }
}
