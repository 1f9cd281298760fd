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
            return try double != nil && double == other.double && orderOfDigits(to: other, in: heap) == 0
        }
    }

    var isOrdered: Bool { double != nil || text != nil }

    /// -1, 0 or 1 for two numbers or two strings; nil for other values.
    func order(to other: Value, in heap: Heap) throws -> Int? {
        if let left = double, let right = other.double {
            return try left == right ? orderOfDigits(to: other, in: heap) : left < right ? -1 : left > right ? 1 : 0
        }
        guard let left = text, let right = other.text else { return nil }
        let shared: Int = min(left.count, right.count)
        var offset: Int = 0
        while offset < shared, left[offset] == right[offset] { offset += 1 }
        try heap.charge(bytes: offset * 2)
        return (offset < shared ? Int(left[offset]) - Int(right[offset]) : left.count - right.count).signum()
    }

    /// The digits of an integer that floating point may not hold exactly, with its sign; nil for other values.
    var largeInteger: Text? {
        guard case .numeral(let numeral) = self, numeral.pointee.value.magnitude > 9e15, numeral.pointee.isInteger
        else { return nil }
        return numeral.pointee.text
    }

    /// The order of two numbers that are the same in floating point, as large integers are that differ in their last digits.
    private func orderOfDigits(to other: Value, in heap: Heap) throws -> Int {
        guard case .numeral(let ours) = self, case .numeral(let theirs) = other, ours.pointee.value.magnitude > 9e15
        else { return 0 }
        try heap.charge(characters: ours.pointee.text.count + theirs.pointee.text.count)
        guard let left = largeInteger, let right = other.largeInteger, left != right else { return 0 }
        let isShorterOrLower: Bool =
            left.count == right.count ? left.lexicographicallyPrecedes(right) : left.count < right.count
        return isShorterOrLower == (ours.pointee.value > 0) ? -1 : 1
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
