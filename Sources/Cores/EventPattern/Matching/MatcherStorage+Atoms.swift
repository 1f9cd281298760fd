extension MatcherStorage {
    /// Returns the node of a path, and creates it if necessary. The node and all nodes above it may then be changed.
    /// `visit` gets each node below the root, with its parent and its part of the path.
    func ownNode(_ path: [UInt8], visit: (_ node: Block, _ parent: Block, ArraySlice<UInt8>) -> Void = { _, _, _ in })
        -> Block
    {
        let top = root.map(Blocks.unshared) ?? PathNode.make(id: 0)
        root = top
        var node = top
        var parent: Block?
        for part in path.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false) {
            if let parent { Blocks.head(parent).pointee.flags |= PathNode.hasGrandchildren }
            parent = node
            node = AtomKey(kind: .edge, bytes: Array(part)).withKey { key in
                let (entry, isNew) = MatcherMap.own(&PathNode.at(node).pointee.children, key)
                let child = isNew ? PathNode.make(id: newID()) : MapEntry.at(entry).pointee.child.map(Blocks.unshared)
                guard let child else { preconditionFailure("a part of a path without a node") }
                MapEntry.at(entry).pointee.child = child
                visit(child, node, part)
                return child
            }
        }
        return node
    }

    /// Removes the nodes at the end of a path that are no longer needed.
    func prune(_ path: [UInt8]) {
        var steps: [(node: Block, parent: Block, part: ArraySlice<UInt8>)] = []
        _ = ownNode(path) { steps.append(($0, $1, $2)) }
        while let (node, parent, part) = steps.popLast(), PathNode.at(node).pointee.isEmpty {
            AtomKey(kind: .edge, bytes: Array(part)).withKey {
                MatcherMap.remove(&PathNode.at(parent).pointee.children, $0)
            }
        }
    }

    /// Adds a user to an atom and returns its entry. Registers a new atom where matching finds it.
    func addUser(_ node: Block, _ key: AtomKey) -> Block {
        let (entry, isNew) = key.withKey { MatcherMap.own(&PathNode.at(node).pointee.values, $0) }
        MapEntry.at(entry).pointee.users += 1
        guard isNew else { return entry }
        MapEntry.at(entry).pointee.id = newID()
        PathNode.at(node).pointee.kinds |= key.kind.bit
        switch key.kind {
        case .prefix, .suffix, .foldedPrefix, .foldedSuffix:
            PathNode.at(node).pointee.withLengths(key.kind) { LengthTable.change(&$0, length: key.bytes.count, by: 1) }
        case .range: PathNode.at(node).pointee.ranges.add(.program(Program.make(key)))
        case .block, .units: PathNode.at(node).pointee.scans.add(.program(Program.make(key)))
        case .wildcard: addTrigger(node, key)
        case .exclusion:
            let exclusion = MatcherItem.exclusion(MapEntry.at(entry).pointee.id)
            for inner in key.excluded {
                _ = addUser(node, inner)
                addItem(node, inner, exclusion)
            }
        default: break
        }
        // Creating other entries may have moved the map node that points to this entry, but not the entry itself, because
        // it is already unique.
        return entry
    }

    /// Removes a user of an atom. The last one removes the atom.
    func removeUser(_ node: Block, _ key: AtomKey) {
        let (entry, _) = key.withKey { MatcherMap.own(&PathNode.at(node).pointee.values, $0) }
        MapEntry.at(entry).pointee.users -= 1
        guard MapEntry.at(entry).pointee.users == 0 else { return }
        let id = MapEntry.at(entry).pointee.id
        switch key.kind {
        case .prefix, .suffix, .foldedPrefix, .foldedSuffix:
            PathNode.at(node).pointee.withLengths(key.kind) { LengthTable.change(&$0, length: key.bytes.count, by: -1) }
        case .range: PathNode.at(node).pointee.ranges.remove { $0.isProgram(of: key) }
        case .block, .units: PathNode.at(node).pointee.scans.remove { $0.isProgram(of: key) }
        case .wildcard: removeTrigger(node, key)
        case .exclusion:
            for inner in key.excluded {
                removeItem(node, inner) { $0 == .exclusion(id) }
                removeUser(node, inner)
            }
        default: break
        }
        key.withKey { MatcherMap.remove(&PathNode.at(node).pointee.values, $0) }
    }

    private func addTrigger(_ node: Block, _ key: AtomKey) {
        let trigger = key.trigger
        _ = addUser(node, trigger)
        addItem(node, trigger, .program(Program.make(key)))
        guard trigger.kind == .gram else { return }
        let grams = PathNode.at(node).pointee.grams.map(Blocks.unshared) ?? GramFilter.make()
        PathNode.at(node).pointee.grams = grams
        GramFilter.add(trigger.bytes, to: grams)
    }

    private func removeTrigger(_ node: Block, _ key: AtomKey) {
        let trigger = key.trigger
        removeItem(node, trigger) { $0.isProgram(of: key) }
        removeUser(node, trigger)
    }

    /// Adds an item to an atom, and takes over the caller's reference to its block.
    func addItem(_ node: Block, _ key: AtomKey, _ item: MatcherItem) {
        let (entry, isNew) = key.withKey { MatcherMap.own(&PathNode.at(node).pointee.values, $0) }
        if isNew {
            // Only `any` can be new here. Exclusions use it although no condition contains it.
            MapEntry.at(entry).pointee.id = newID()
            PathNode.at(node).pointee.kinds |= key.kind.bit
        }
        MapEntry.at(entry).pointee.users += 1
        MapEntry.at(entry).pointee.items.add(item)
        if item.tag != MatcherItem.Kind.rule.rawValue, item.tag != MatcherItem.Kind.branch.rawValue {
            MapEntry.at(entry).pointee.head.flags |= MapEntry.actsOnEveryToken
        }
    }

    func removeItem(_ node: Block, _ key: AtomKey, count: Int = 1, _ matches: (MatcherItem) -> Bool) {
        let (entry, _) = key.withKey { MatcherMap.own(&PathNode.at(node).pointee.values, $0) }
        MapEntry.at(entry).pointee.items.remove(count: count, matches)
        MapEntry.at(entry).pointee.users -= UInt32(count - 1)
        removeUser(node, key)
    }
}

extension MatcherItem {
    /// Whether this is the program of an atom.
    func isProgram(of key: AtomKey) -> Bool {
        guard tag == Kind.program.rawValue, let block else { return false }
        let program = Program.at(block)
        guard program.pointee.head.kind == key.kind, Int(program.pointee.length) == key.bytes.count else {
            return false
        }
        return key.withKey { ByteHash.equal(Program.bytes(block), $0.bytes, $0.count) }
    }
}
