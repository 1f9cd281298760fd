import EventModel
import SansIO

/// The `InputTemplate` of a pipe: a text with paths and variables in angle brackets (spec: pipes §5).
///
/// A template that has the form of JSON always yields JSON, because values are quoted and escaped as their place requires.
/// Any other template is plain text. Angle brackets around anything else than a path or a variable stay as they are.
package struct PipeTemplate: Sendable {
    private enum Content {
        case literal([UInt8])
        case constant(String)
        /// The index of a path.
        case path(Int)
        case ingestionTime
        case input
        case document
    }

    private enum Place {
        case text
        case jsonValue
        case jsonString
    }

    private var parts: [(content: Content, isQuoted: Bool)] = []
    /// The first text that begins like a path or a variable, but is none.
    package private(set) var mistake: String?
    private let tree: PathTree
    private let isJSON: Bool
    /// Whether a selected object or array keeps its quotes in plain text.
    private let keepsQuotes: Bool

    /// Parses a template.
    ///
    /// - Parameters:
    ///   - text: the template.
    ///   - constants: the variables that are the same for all records, such as `aws.pipes.pipe-name`.
    ///   - isStrict: whether a template that is a single path drops the quotes of an object, as on AWS.
    package init(_ text: String, constants: [String: String], isStrict: Bool) {
        let bytes = Array(text.utf8)
        var paths: [[InputPath.Step]] = []
        var (literal, outline) = ([UInt8](), [UInt8]())
        var (position, isQuoted, isEscaped) = (0, false, false)
        while position < bytes.count {
            let byte = bytes[position]
            position += 1
            if byte == UInt8(ascii: "<"),
                let end = bytes[position...].firstIndex(where: { $0 == UInt8(ascii: ">") || $0 == byte }),
                bytes[end] != byte, let content = Self.content(bytes[position..<end], constants, &paths)
            {
                if !literal.isEmpty { parts.append((.literal(literal), false)) }
                parts.append((content, isQuoted))
                outline += literal + (isQuoted ? " " : "\"\"").utf8
                (literal, position, isEscaped) = ([], end + 1, false)
                continue
            }
            if byte == UInt8(ascii: "<"), mistake == nil, case let rest = bytes[position...],
                rest.starts(with: "aws.pipes.".utf8) || rest.starts(with: "$.".utf8)
            {
                mistake = String(decoding: rest.prefix(100).prefix { $0 != UInt8(ascii: ">") }, as: UTF8.self)
            }
            literal.append(byte)
            if byte == UInt8(ascii: "\""), !isEscaped { isQuoted.toggle() }
            isEscaped = isQuoted && !isEscaped && byte == UInt8(ascii: "\\")
        }
        if !literal.isEmpty { parts.append((.literal(literal), false)) }
        let isValid = (try? JSONValue(parsing: outline + literal)) != nil
        let isSingle = isValid && bytes.first { $0 > 0x20 } == UInt8(ascii: "<")
        tree = PathTree(paths)
        isJSON = isValid && !isSingle
        keepsQuotes = isSingle && !isStrict
    }

    private static func content(
        _ bytes: ArraySlice<UInt8>,
        _ constants: [String: String],
        _ paths: inout [[InputPath.Step]]
    ) -> Content? {
        let name = String(decoding: bytes, as: UTF8.self)
        switch name {
        case "aws.pipes.event": return .input
        case "aws.pipes.event.json": return .document
        case "aws.pipes.event.ingestion-time": return .ingestionTime
        default:
            guard let path = try? InputPath(name) else { return constants[name].map(Content.constant) }
            paths.append(path.steps)
            return .path(paths.count - 1)
        }
    }

    /// Fills the template.
    ///
    /// - Parameters:
    ///   - input: the record, or a response of the enrichment, which need not be JSON.
    ///   - document: the same with its body parsed, in which the paths select.
    ///   - time: the ingestion time.
    ///   - maximumBytes: the limit for the result.
    ///   - work: the budget of the step.
    /// - Returns: the result; nil if it exceeds the limit, or if the budget runs out.
    package func render(_ input: [UInt8], document: [UInt8], time: CivilTime, maximumBytes: Int, work: WorkBudget)
        -> [UInt8]?
    {
        var collector = PathCollector(tree: tree, maximumResults: maximumBytes)
        let isReadable = collector.collect(document, work: work)
        guard !collector.overflowed, !work.isExhausted else { return nil }
        var output = BoundedOutput(limit: maximumBytes)
        for (content, isQuoted) in parts {
            let place: Place = !isJSON ? .text : isQuoted ? .jsonString : .jsonValue
            let placeOfRecord = isReadable && place == .jsonValue ? .text : place
            switch content {
            case .literal(let bytes): output.append(bytes)
            case .constant(let text): Self.write(Array(text.utf8), in: place, to: &output)
            case .ingestionTime: Self.write(Array(time.iso8601Milliseconds.utf8), in: place, to: &output)
            case .input: Self.write(input, in: placeOfRecord, to: &output)
            case .document: Self.write(document, in: placeOfRecord, to: &output)
            case .path(let index):
                let selection = isReadable ? collector.selection(slot: tree.slots[index], of: document) : .nothing
                write(selection, of: document, in: place, to: &output)
            }
            guard !output.exceeded else { return nil }
        }
        return work.spend(output.steps) ? output.bytes : nil
    }

    private static func write(_ text: [UInt8], in place: Place, to output: inout BoundedOutput) {
        guard place != .text else { return output.append(text) }
        var quoted: [UInt8] = []
        JSONStrings.append(text, to: &quoted)
        output.append(place == .jsonValue ? quoted[...] : quoted.dropFirst().dropLast())
    }

    private func write(_ selection: Selection, of document: [UInt8], in place: Place, to output: inout BoundedOutput) {
        switch selection {
        case .nothing: Self.write([], in: place, to: &output)
        case .value(.scalar, let range), .value(.null, let range): output.append(document[range])
        case .value(.string, let range) where place == .text:
            let text = (try? JSONValue(parsing: Array(document[range])))?.string ?? ""
            output.append(Array(text.utf8))
        case .value(.string, let range):
            output.append(document[place == .jsonValue ? range : range.dropFirst().dropLast()])
        case .value(.container, _), .list:
            guard place != .jsonValue, !keepsQuotes else { return output.append(selection, of: document) }
            let start = output.bytes.count
            output.append(selection, of: document)
            let text = output.remove(from: start).filter { $0 != UInt8(ascii: "\"") }
            Self.write(text, in: place, to: &output)
        }
    }
}
