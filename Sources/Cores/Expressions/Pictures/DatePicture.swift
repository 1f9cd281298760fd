import EventModel
import SansIO

/// An instant in a zone with a fixed offset.
struct LocalTime {
    let civil: CivilTime
    let offsetMinutes: Int

    init(milliseconds: Int, offsetMinutes: Int) {
        civil = CivilTime(Timestamp(milliseconds: Int64(milliseconds + offsetMinutes * 60_000)))
        self.offsetMinutes = offsetMinutes
    }

    var iso8601: String {
        func padded(_ number: Int, _ width: Int = 2) -> String {
            let digits: String = String(abs(number))
            return (number < 0 ? "-" : "") + String(repeating: "0", count: max(0, width - digits.utf8.count)) + digits
        }
        let minutes: Int = abs(offsetMinutes)
        let zone: String =
            minutes == 0 ? "Z" : "\(offsetMinutes < 0 ? "-" : "+")\(padded(minutes / 60)):\(padded(minutes % 60))"
        return "\(padded(civil.year, 4))-\(padded(civil.month))-\(padded(civil.day))T\(padded(civil.hour)):"
            + "\(padded(civil.minute)):\(padded(civil.second)).\(padded(civil.millisecond, 3))\(zone)"
    }

    /// The number of a component of a picture. A week belongs to the year and the month of its Thursday.
    subscript(component: Unicode.Scalar) -> Int {
        let day: Int = CivilTime.days(year: civil.year, month: civil.month, day: civil.day)
        let weekday: Int = (CivilTime.weekday(ofDay: day) + 6) % 7 + 1
        var thursday: CivilTime { CivilTime(seconds: (day + 4 - weekday) * 86_400) }
        switch component {
        case "Y": return civil.year
        case "M": return civil.month
        case "D": return civil.day
        case "d": return day - CivilTime.days(year: civil.year, month: 1, day: 1) + 1
        case "F": return weekday
        case "W": return (day + 4 - weekday - CivilTime.days(year: thursday.year, month: 1, day: 1)) / 7 + 1
        case "w": return (thursday.day - 1) / 7 + 1
        case "X": return thursday.year
        case "x": return thursday.month
        case "H": return civil.hour
        case "h": return (civil.hour + 11) % 12 + 1
        case "P": return civil.hour / 12 + 1
        case "m": return civil.minute
        case "s": return civil.second
        case "f": return civil.millisecond
        default: return 1
        }
    }
}

/// How a date and time is written, such as `[Y0001]-[M01]-[D01]` (XPath Functions 3.1, 9.8.4).
struct DatePicture {
    enum Part {
        case literal(String)
        case marker(Marker)
    }

    struct Marker {
        private static let months: [String] = [
            "january", "february", "march", "april", "may", "june", "july", "august", "september", "october",
            "november", "december",
        ]
        private static let days: [String] = [
            "monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday",
        ]
        private static let mostWidth: Int = 100

        let component: Unicode.Scalar
        /// The component's names as the marker writes them, the first for the number 1. Empty if it writes a number.
        private(set) var names: [String] = []
        private(set) var integer: IntegerPicture
        /// The most digits, if the marker says so.
        private(set) var mostDigits: Int?
        /// The modifier `t`: an offset of zero is `Z`.
        private var writesZ: Bool = false

        init(_ text: Scalars) throws {
            guard let component = text.first, "YMDdFWwXxHhPmsfZzCE".unicodeScalars.contains(component) else {
                throw ExpressionError("D3132", "The picture has an unknown component")
            }
            self.component = component
            let comma: Int = text.lastIndex(of: ",") ?? text.count
            let widths: [Int?] = text.dropFirst(comma + 1).split(separator: "-").map {
                Int(String(scalars: $0)).map { min($0, Self.mostWidth) }
            }
            var form: Scalars = Array(text[1..<comma])
            let modifier: Unicode.Scalar? =
                form.count > 1 && ["a", "t", "c", "o"].contains(form.last) ? form.removeLast() : nil
            if form.isEmpty { form = Array(Self.defaultForm(of: component).unicodeScalars) }
            (writesZ, mostDigits) = (modifier == "t", widths.count > 1 ? widths[1] : nil)
            let isNamed: Bool = form[0] == "N" || form[0] == "n" || "PCE".unicodeScalars.contains(component)
            integer = try IntegerPicture(isNamed ? ["1"] : form)
            integer.isOrdinal = modifier == "o"
            integer.mandatoryDigits = max(integer.mandatoryDigits, widths.first.flatMap { $0 } ?? 0)
            if isNamed {
                let letterCase: IntegerPicture.LetterCase =
                    form == ["N", "n"] ? .title : form[0] == "N" ? .upper : .lower
                names = try Self.names(of: component, in: letterCase).map { String($0.prefix(mostDigits ?? .max)) }
            } else if component == "Y" {
                let places: Int = integer.mandatoryDigits + integer.optionalDigits
                if let mostDigits { integer.mandatoryDigits = mostDigits } else if places >= 2 { mostDigits = places }
            }
        }

        private static func defaultForm(of component: Unicode.Scalar) -> String {
            switch component {
            case "F", "P": "n"
            case "m", "s": "01"
            case "Z", "z": "01:01"
            default: "1"
            }
        }

        private static func names(of component: Unicode.Scalar, in letterCase: IntegerPicture.LetterCase) throws
            -> [String]
        {
            switch component {
            case "M", "x": months.map(letterCase.apply)
            case "F": days.map(letterCase.apply)
            case "P": ["am", "pm"].map(letterCase.apply)
            case "C", "E": ["ISO"]
            default: throw ExpressionError("D3133", "The component \(component) has no names")
            }
        }

        var isZone: Bool { component == "Z" || component == "z" }

        func format(_ time: LocalTime) throws -> String {
            if isZone { return try zone(time.offsetMinutes) }
            var number: Int = time[component]
            guard names.isEmpty else { return names[number - 1] }
            if component == "Y", let mostDigits, mostDigits < 7 {
                number %= (0..<mostDigits).reduce(1) { power, _ in power * 10 }
            }
            return try integer.format(Double(number))
        }

        private func zone(_ offset: Int) throws -> String {
            if offset == 0, writesZ { return "Z" }
            let (hours, minutes): (Int, Int) = abs(offset).quotientAndRemainder(dividingBy: 60)
            let sign: String = (component == "z" ? "GMT" : "") + (offset < 0 ? "-" : "+")
            if !integer.separators.isEmpty || (3...4).contains(integer.mandatoryDigits) {
                return sign + (try integer.format(Double(hours * 100 + minutes)))
            }
            guard integer.mandatoryDigits <= 2 else {
                throw ExpressionError("D3134", "A time zone can have at most four digits")
            }
            return sign + (try integer.format(Double(hours)))
                + (minutes == 0 ? "" : (minutes < 10 ? ":0" : ":") + String(minutes))
        }
    }

    private(set) var parts: [Part] = []

    init(_ picture: Scalars) throws {
        var (rest, literal): (ArraySlice<Unicode.Scalar>, Scalars) = (picture[...], [])
        var pieces: [(literal: Scalars, marker: Scalars)] = []
        while let next = rest.popFirst() {
            if next == "[" || next == "]", rest.first == next {
                literal.append(rest.removeFirst())
            } else if next == "[" {
                guard let end = rest.firstIndex(of: "]") else {
                    throw ExpressionError("D3135", "A [ of the picture has no ]")
                }
                pieces.append((literal, rest[..<end].filter { $0.value > 0x20 }))
                (rest, literal) = (rest[(end + 1)...], [])
            } else {
                literal.append(next)
            }
        }
        for piece in pieces {
            if !piece.literal.isEmpty { parts.append(.literal(String(scalars: piece.literal))) }
            parts.append(.marker(try Marker(piece.marker)))
        }
        if !literal.isEmpty { parts.append(.literal(String(scalars: literal))) }
    }

    func format(_ time: LocalTime) throws -> String {
        try parts.reduce(into: "") { text, part in
            switch part {
            case .literal(let literal): text += literal
            case .marker(let marker): text += try marker.format(time)
            }
        }
    }
}
