extension Value {
    /// The value as a condition. An array is true if one of its items is.
    func isTruthy(in heap: Heap) throws -> Bool {
        switch self {
        case .boolean(let truth): return truth
        case .nothing, .null, .function, .tuple: return false
        case .number, .numeral: return double != 0 && double?.isNaN == false
        case .string(let text): return !text.isEmpty
        case .object(let members): return try members.count(in: heap) > 0
        case .array(let list):
            try heap.enter()
            defer { heap.leave() }
            for item in try list.items(in: heap) {
                try heap.charge()
                if try item.isTruthy(in: heap) { return true }
            }
            return false
        }
    }

    /// Deep equality. The order of members does not matter.
    func equals(_ other: Value, in heap: Heap) throws -> Bool {
        try heap.enter()
        defer { heap.leave() }
        switch (self, other) {
        case (.nothing, .nothing), (.null, .null): return true
        case (.boolean(let left), .boolean(let right)): return left == right
        case (.function(let left), .function(let right)): return left == right
        case (.string(let left), .string(let right)):
            if left.count == right.count { try heap.charge(bytes: left.count) }
            return left == right
        case (.numeral(let left), .numeral(let right)) where left.pointee.value.magnitude > 9e15:
            // Identifiers that differ in their last digits are the same as floating-point numbers.
            try heap.charge(characters: left.pointee.text.count + right.pointee.text.count)
            guard left.pointee.isInteger, right.pointee.isInteger else { return double == other.double }
            return left.pointee.text == right.pointee.text
        case (.array(let left), .array(let right)):
            let (ours, theirs): (Run<Value>, Run<Value>) = (try left.items(in: heap), try right.items(in: heap))
            return try ours.count == theirs.count && zip(ours, theirs).allSatisfy { try $0.equals($1, in: heap) }
        case (.object(let left), .object(let right)):
            let count: Int = try left.count(in: heap)
            guard try count == right.count(in: heap) else { return false }
            return try (0..<count).allSatisfy {
                try left.value(at: $0, in: heap).equals(try right.value(for: left.key(at: $0), in: heap), in: heap)
            }
        default:
            return double != nil && double == other.double
        }
    }

    var isOrdered: Bool { double != nil || text != nil }

    /// -1, 0 or 1 for two numbers or two strings; nil for other values.
    func order(to other: Value, in heap: Heap) throws -> Int? {
        if let left = double, let right = other.double { return left < right ? -1 : left > right ? 1 : 0 }
        guard let left = text, let right = other.text else { return nil }
        let shared: Int = min(left.count, right.count)
        var offset: Int = 0
        while offset < shared, left[offset] == right[offset] { offset += 1 }
        try heap.charge(bytes: offset * 2)
        return (offset < shared ? Int(left[offset]) - Int(right[offset]) : left.count - right.count).signum()
    }
}

extension Run {
    /// A stable merge sort, which ends whatever the comparison answers.
    func sorted(in heap: Heap, belongsAfter: (Element, Element) throws -> Bool) throws -> Run {
        var (from, to): (Run, Run) = (Run(), Run())
        try from.append(all: self, in: heap)
        try to.append(all: self, in: heap)
        var width: Int = 1
        while width < count {
            try heap.charge(count)
            for first in stride(from: 0, to: count, by: 2 * width) {
                let (middle, end): (Int, Int) = (Swift.min(first + width, count), Swift.min(first + 2 * width, count))
                var (left, right): (Int, Int) = (first, middle)
                for index in first..<end {
                    let takesRight: Bool = try left == middle || (right < end && belongsAfter(from[left], from[right]))
                    to[index] = from[takesRight ? right : left]
                    if takesRight { right += 1 } else { left += 1 }
                }
            }
            swap(&from, &to)
            width *= 2
        }
        return from
    }
}
