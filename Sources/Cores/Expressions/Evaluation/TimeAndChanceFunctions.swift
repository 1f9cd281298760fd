import EventModel
import SansIO

/// Functions of time and chance. They depend only on the input's time and seed.
enum TimeAndChanceFunctions {
    static var all: [Builtin] {
        [
            Builtin("millis", "") { .number(Double($0.evaluator.state.pointee.nowMilliseconds)) },
            Builtin("now", "s?s?") { try format(Double($0.evaluator.state.pointee.nowMilliseconds), $0, pictureAt: 0) },
            Builtin("fromMillis", "n-s?s?") { call in
                try call[0].double.map { try format($0, call, pictureAt: 1) } ?? .nothing
            },
            Builtin("toMillis", "s-s?", toMillis),
            Builtin("random", "n?") { call in
                var generator: SeededGenerator =
                    call[0].double.map { SeededGenerator(seed: $0.bitPattern) } ?? nextGenerator(call)
                return .number(Double(generator.next() >> 11) / Double(1 << 53))
            },
            Builtin("shuffle", "a", shuffle),
            Builtin("uuid", "") { call in
                var generator: SeededGenerator = nextGenerator(call)
                try call.heap.charge(10)
                return try call.heap.string(EventID.make(using: &generator))
            },
        ]
    }

    private static func nextGenerator(_ call: Invocation) -> SeededGenerator {
        var generator: SeededGenerator = SeededGenerator(seed: call.evaluator.state.pointee.seed)
        call.evaluator.state.pointee.seed = generator.next()
        return generator
    }

    private static func shuffle(_ call: Invocation) throws -> Value {
        var (items, generator): (Run<Value>, SeededGenerator) = (Run(), nextGenerator(call))
        try items.append(all: try call.items(0), in: call.heap)
        guard items.count > 1 else { return call[0] }
        try call.heap.charge(items.count)
        for index in 1..<items.count {
            let other: Int = Int(generator.next() % UInt64(index + 1))
            (items[index], items[other]) = (items[other], items[index])
        }
        return try call.heap.array(items)
    }

    private static func format(_ milliseconds: Double, _ call: Invocation, pictureAt index: Int) throws -> Value {
        guard milliseconds.magnitude <= 8.64e15 else { throw ExpressionError("D1001", "The time is out of range") }
        var offset: Int = 0
        if let zone = try call.picture(index + 1) {
            var rest: ArraySlice<Unicode.Scalar> = zone[...]
            guard let minutes = DateReader.offset(&rest, needsSign: false), rest.isEmpty else {
                throw ExpressionError("U1008", "A time zone must have the form +hhmm or -hhmm")
            }
            offset = minutes
        }
        let time: LocalTime = LocalTime(milliseconds: Int(milliseconds), offsetMinutes: offset)
        return try call.formatted(try call.picture(index).map { try DatePicture($0).format(time) } ?? time.iso8601)
    }

    private static func toMillis(_ call: Invocation) throws -> Value {
        guard let text = try call.picture(0) else { return .nothing }
        if let picture = try call.picture(1) {
            let now: LocalTime = LocalTime(
                milliseconds: Int(call.evaluator.state.pointee.nowMilliseconds),
                offsetMinutes: 0
            )
            return try DateReader.milliseconds(of: text, picture: try DatePicture(picture), now: now).map(Value.integer)
                ?? .nothing
        }
        guard let milliseconds = DateReader.milliseconds(ofISO8601: text) else {
            throw ExpressionError("D3110", "The string is not a time in the form of ISO 8601")
        }
        return .integer(milliseconds)
    }
}
