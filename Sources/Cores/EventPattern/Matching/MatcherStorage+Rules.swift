extension MatcherStorage {
    /// A condition whose path and atoms are in the matcher.
    private struct RegisteredCondition {
        let node: Block
        /// Its part of a ``BranchBlock``.
        let words: [UInt64]
        /// How often a branch that waits for it would be a candidate in vain, roughly; nil if none can wait for it.
        var cost: Int?
    }

    /// Adds a rule whose number is free. The storage must be uniquely referenced.
    func add(_ rule: UInt32, _ pattern: Pattern) {
        var compiled = CompiledRule(pattern)
        var registered: [RegisteredCondition] = compiled.conditions.map { register($0) }
        if compiled.isSingleAtom {
            compiled.conditions[0].accesses = 1
            addItem(registered[0].node, compiled.conditions[0].atoms[0], .rule(rule))
        } else {
            for index in compiled.branches.indices { addBranch(index, of: &compiled, number: rule, &registered) }
        }
        let needsSearch: Bool = compiled.branches.contains(where: \.sharesNodes)
        let recipe = compiled.recipe
        let block = Blocks.allocate(RecipeBlock.size(recipe.count))
        let box = needsSearch ? Unmanaged.passRetained(PatternBox(pattern)) : nil
        block.initializeMemory(
            as: RecipeBlock.self,
            to: RecipeBlock(head: BlockHead(.recipe), length: UInt32(recipe.count), pattern: box)
        )
        for (index, byte) in recipe.enumerated() { RecipeBlock.bytes(block)[index] = byte }
        withKey(of: rule) { key in
            let (entry, _) = MatcherMap.own(&rules, key)
            MapEntry.at(entry).pointee.child = block
        }
        count += 1
    }

    /// Removes an existing rule. The storage must be uniquely referenced.
    func remove(_ rule: UInt32) {
        guard let recipe = recipe(of: rule) else { return }
        let bytes = UnsafeBufferPointer(
            start: RecipeBlock.bytes(recipe),
            count: Int(RecipeBlock.at(recipe).pointee.length)
        )
        let compiled = CompiledRule(recipe: Array(bytes))
        func isOwn(_ item: MatcherItem) -> Bool {
            if item == .rule(rule) { return true }
            guard item.tag == MatcherItem.Kind.branch.rawValue, let block = item.block else { return false }
            return BranchBlock.at(block).pointee.rule == rule
        }
        if compiled.unconditionalBranches > 0 { always.remove(count: compiled.unconditionalBranches, isOwn) }
        for condition in compiled.conditions {
            let node: Block = changeUse(of: condition, by: -1)
            if condition.accesses > 0 {
                for key in condition.accessKeys { removeItem(node, key, count: condition.accesses, isOwn) }
            }
            for key in condition.atoms { removeUser(node, key) }
            for key in condition.exclusions { removeUser(node, key) }
            prune(condition.path)
        }
        withKey(of: rule) { MatcherMap.remove(&rules, $0) }
        count -= 1
    }

    private func register(_ condition: CompiledRule.Condition) -> RegisteredCondition {
        let node: Block = changeUse(of: condition, by: 1)
        var words: [UInt64] = [
            PathNode.at(node).pointee.id << 1 | (condition.acceptsAbsence ? 1 : 0),
            UInt64(condition.atoms.count) | UInt64(condition.exclusions.count) << 32,
        ]
        var cost: Int = 0
        for key in condition.atoms {
            let entry = addUser(node, key)
            cost += key.kind.cost + min(MapEntry.at(entry).pointee.items.count, 1 << 20)
            words.append(MapEntry.at(entry).pointee.id)
        }
        for key in condition.exclusions {
            words.append(MapEntry.at(addUser(node, key)).pointee.id)
            cost += AtomKind.any.cost
        }
        return RegisteredCondition(node: node, words: words, cost: condition.acceptsAbsence ? nil : cost)
    }

    /// Adds a condition to, or removes it from, the counts of the nodes on its path. Returns the last node.
    private func changeUse(of condition: CompiledRule.Condition, by change: Int32) -> Block {
        var depth: Int = 0
        let last: Block = ownNode(condition.path) { node, _, _ in
            if depth < condition.sharedDepth { PathNode.at(node).pointee.shared += change }
            depth += 1
        }
        if condition.isCounted { PathNode.at(last).pointee.counted += change }
        return last
    }

    /// The branch waits for its condition with the lowest cost.
    private func addBranch(
        _ index: Int,
        of rule: inout CompiledRule,
        number: UInt32,
        _ registered: inout [RegisteredCondition]
    ) {
        let branch: CompiledRule.Branch = rule.branches[index]
        var access: Int?
        var lowestCost: Int = .max
        for condition in branch.conditions {
            guard let cost = registered[condition].cost, cost < lowestCost else { continue }
            lowestCost = cost
            access = condition
        }
        let awaited: CompiledRule.Condition? = access.map { rule.conditions[$0] }
        let hasOnlyAtoms: Bool = awaited?.exclusions.isEmpty == true
        var head = BlockHead(.branch)
        let isRepeatable: Bool = rule.branches.count > 1 || !hasOnlyAtoms || awaited?.atoms.count ?? 0 > 1
        head.flags = (isRepeatable ? BranchBlock.isRepeatable : 0) | (branch.sharesNodes ? BranchBlock.sharesNodes : 0)
        if branch.conditions.count == 1, hasOnlyAtoms { head.flags |= BranchBlock.isDecided }
        let block: Block = Self.makeBlock(head, rule: number, of: branch, registered)
        defer { Blocks.release(block) }
        guard let access, let awaited else {
            rule.unconditionalBranches += 1
            Blocks.retain(block)
            return always.add(.branch(block))
        }
        rule.conditions[access].accesses += 1
        if hasOnlyAtoms { registered[access].cost = lowestCost + awaited.atoms.count }
        for key in awaited.accessKeys {
            Blocks.retain(block)
            addItem(registered[access].node, key, .branch(block))
        }
    }

    private static func makeBlock(
        _ head: BlockHead,
        rule: UInt32,
        of branch: CompiledRule.Branch,
        _ registered: [RegisteredCondition]
    ) -> Block {
        let count: Int = branch.conditions.reduce(0) { $0 + registered[$1].words.count }
        let block: Block = Blocks.allocate(BranchBlock.size(count))
        block.initializeMemory(
            as: BranchBlock.self,
            to: BranchBlock(head: head, rule: rule, conditions: UInt32(branch.conditions.count), words: UInt32(count))
        )
        var position: Int = 0
        for condition in branch.conditions {
            for word in registered[condition].words {
                BranchBlock.words(block)[position] = word
                position += 1
            }
        }
        return block
    }
}
