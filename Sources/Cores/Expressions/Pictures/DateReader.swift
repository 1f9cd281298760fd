import EventModel

/// Reads dates and times, as milliseconds since 1970.
enum DateReader {
    typealias Rest = ArraySlice<Unicode.Scalar>

    /// A year, which a month, a day, a time and a zone may follow. Without a zone the time is in UTC.
    static func milliseconds(ofISO8601 text: Scalars) -> Int? {
        var rest: Rest = text[...]
        guard let year = digits(&rest, count: 4) else { return nil }
        var fields: [Int] = [1, 1, 0, 0, 0]
        for (index, separator) in ["-", "-", "T", ":", ":"].enumerated() {
            guard rest.skip(separator) else { break }
            guard let number = digits(&rest, count: 2) else { return nil }
            fields[index] = number
        }
        guard let thousandths = rest.skip(".") ? fraction(&rest) : 0, let zone = rest.isEmpty ? 0 : offset(&rest),
            rest.isEmpty,
            (1...12).contains(fields[0]), (1...31).contains(fields[1]), fields[2] <= 24, fields[3] < 60, fields[4] < 60
        else { return nil }
        let day: Int = CivilTime.days(year: year, month: fields[0], day: 1) + fields[1] - 1
        return (((day * 24 + fields[2]) * 60 + fields[3] - zone) * 60 + fields[4]) * 1000 + thousandths
    }

    /// Reads `Z`, `+1`, `+01`, `+0100` or `+01:00`, as minutes.
    static func offset(_ rest: inout Rest, needsSign: Bool = true) -> Int? {
        if rest.skip("Z") { return 0 }
        let isNegative: Bool = rest.skip("-")
        guard isNegative || rest.skip("+") || !needsSign else { return nil }
        let count: Int = rest.prefix(4).prefix(while: isDigit).count
        guard count > 0, let hours = digits(&rest, count: count > 2 ? count - 2 : count),
            let minutes = count > 2 || rest.skip(":") ? digits(&rest, count: 2) : 0
        else { return nil }
        return (hours * 60 + minutes) * (isNegative ? -1 : 1)
    }

    /// Nil if the text does not have the picture's form. What the picture leaves out is that of `now` if it is more significant
    /// than the given components, and else its least value.
    static func milliseconds(of text: Scalars, picture: DatePicture, now: LocalTime) throws -> Int? {
        guard var found = components(of: text, picture: picture), !found.isEmpty else { return nil }
        let isOrdinalDate: Bool = found["d"] != nil && found["M"] == nil && found["D"] == nil
        if let hour = found["h"], found["H"] == nil { found["H"] = hour % 12 + (found["P"] == 2 ? 12 : 0) }
        let needed: Scalars = Array((isOrdinalDate ? "YdHmsf" : "YMDHmsf").unicodeScalars)
        let given: [Int] = needed.indices.filter { found[needed[$0]] != nil }
        let hasOnlyWeek: Bool =
            "XxWw".unicodeScalars.contains { found[$0] != nil } && found["D"] == nil && !isOrdinalDate
        guard !hasOnlyWeek, let first = given.first, given.last == first + given.count - 1 else {
            throw ExpressionError("D3136", "The components of the picture do not determine a time")
        }
        for (index, component) in needed.enumerated() where found[component] == nil {
            found[component] = index < first ? now[component] : "MDd".unicodeScalars.contains(component) ? 1 : 0
        }
        func value(_ component: Unicode.Scalar) -> Int { found[component] ?? 0 }
        let month: Int = found["M"] ?? 1
        guard (1...12).contains(month) else { return nil }
        let day: Int = CivilTime.days(year: value("Y"), month: month, day: 1) + value(isOrdinalDate ? "d" : "D") - 1
        return (((day * 24 + value("H")) * 60 + value("m") - value("Z")) * 60 + value("s")) * 1000 + value("f")
    }

    private static func components(of text: Scalars, picture: DatePicture) -> [Unicode.Scalar: Int]? {
        var (rest, found): (Rest, [Unicode.Scalar: Int]) = (text[...], [:])
        for (index, part) in picture.parts.enumerated() {
            switch part {
            case .literal(let literal):
                guard rest.skip(literal) else { return nil }
            case .marker(let marker):
                var width: Int = .max
                // Where digits follow digits, only the width tells where a number ends.
                if case .marker(let next)? = picture.parts.dropFirst(index + 1).first, next.names.isEmpty, !next.isZone
                {
                    width = marker.mostDigits ?? marker.integer.mandatoryDigits
                }
                guard let number = read(marker, from: &rest, width: width) else { return nil }
                found[marker.isZone ? "Z" : marker.component] = number
            }
        }
        return rest.isEmpty ? found : nil
    }

    private static func read(_ marker: DatePicture.Marker, from rest: inout Rest, width: Int) -> Int? {
        if marker.isZone { return marker.component == "Z" || rest.skip("GMT") ? offset(&rest) : nil }
        guard marker.names.isEmpty else { return marker.names.firstIndex { rest.skip($0) }.map { $0 + 1 } }
        if marker.component == "f" { return fraction(&rest) }
        return marker.integer.parse(&rest, mostDigits: width).flatMap { $0 < 1e6 ? Int($0) : nil }
    }

    private static func isDigit(_ scalar: Unicode.Scalar) -> Bool { scalar.value &- 0x30 < 10 }

    private static func digits(_ rest: inout Rest, count: Int) -> Int? {
        guard rest.count >= count, rest.prefix(count).allSatisfy(isDigit) else { return nil }
        return (0..<count).reduce(0) { number, _ in number * 10 + Int(rest.removeFirst().value - 0x30) }
    }

    /// Reads the digits behind a decimal point, as thousandths.
    private static func fraction(_ rest: inout Rest) -> Int? {
        let count: Int = rest.prefix(3).prefix(while: isDigit).count
        guard count > 0, let number = digits(&rest, count: count) else { return nil }
        rest = rest.drop(while: isDigit)
        return number * [100, 10, 1][count - 1]
    }
}
