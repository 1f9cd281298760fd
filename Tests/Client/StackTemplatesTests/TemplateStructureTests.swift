import StackTemplates
import TemplateTree
import Testing

@Suite struct TemplateStructureTests {
    @Test func allMistakesOfTheStructureAreReportedWithTheirLines() throws {
        let found = try TemplateText.mistakes(
            """
            {'AWSTemplateFormatVersion': '2012-10-17',
             'Output': {},
             'Parameters': {'A': {'Type': 'Strng'},
               'B': {'Type': 'String', 'Defualt': 1},
               'C': {'Type': 'String', 'AllowedPattern': '[a'}},
             'Mappings': {'M': {'a': {'b': {'Ref': 'A'}}}},
             'Resources': {'A': {'Type': 'T'},
               'my-queue': {'Type': 'T'},
               'D': {'Type': 'T', 'Propertes': {}},
               'E': {},
               'F': {'Type': 'T', 'DependsOn': {'Ref': 'A'}},
               'G': {'Type': 'AWS::Serverless::Function'}},
             'Outputs': {'O': {'Export': {'Name': 'a'}}}}
            """
        )
        let expected = """
            line 1: AWSTemplateFormatVersion must be 2010-09-09
            line 2: 'Output' is not a key of a template; did you mean 'Outputs'?
            line 3: 'Strng' is not a type of parameters; did you mean 'String'?
            line 4: 'Defualt' is not a key of the parameter 'B'; did you mean 'Default'?
            line 5: AllowedPattern is not a regular expression: a '[' has no ']'
            line 6: Mappings cannot contain functions
            line 7: 'A' names a parameter and a resource
            line 8: the name of the resource 'my-queue' must have 1 to 255 letters and digits, and nothing else
            line 9: 'Propertes' is not a key of the resource 'D'; did you mean 'Properties'?
            line 10: the resource 'E' needs a Type
            line 11: DependsOn takes the names of resources, without Ref or another function
            line 12: Globals and the types of AWS::Serverless need 'Transform: AWS::Serverless-2016-10-31'
            line 13: the output 'O' needs a Value
            """
        #expect(found.joined(separator: "\n") == expected)
    }

    @Test func whatIsNoTemplateIsRefused() throws {
        let texts = ["[]", "{'Resources': null}", "{'Resources': {'A': {'Type': 'T'}, 'A': {'Type': 'U'}}}"]
        let expected = [
            "line 1: a template must be a mapping", "line 1: a template needs at least one entry in Resources",
            "line 1: the key 'A' occurs twice",
        ]
        #expect(try texts.flatMap { try TemplateText.mistakes($0) } == expected)
    }

    @Test func allMistakesOfTheBindingAreReportedWithTheirLines() throws {
        let found = try TemplateText.mistakes(
            """
            {'Parameters': {'Stage': {'Type': 'String'},
               'Url': {'Type': 'AWS::SSM::Parameter::Value<String>', 'Default': '/url'}},
             'Conditions': {'Open': {'Fn::Equals': [{'Ref': 'Stage'}, 'a']}, 'Never': false,
               'X': {'Fn::Not': [{'Condition': 'Y'}]}, 'Y': {'Fn::Or': [{'Condition': 'X'}, true]},
               'Z': {'Fn::Equals': [{'Ref': 'A'}, 'a']}},
             'Resources': {'A': {'Type': 'T', 'DependsOn': 'B'},
               'B': {'Type': 'T', 'Properties': {'P': {'Fn::Sub': '${A.Arn}{{resolve:ssm:x}}'}}},
               'C': {'Type': 'T', 'DependsOn': ['Off']}, 'Off': {'Type': 'T', 'Condition': 'Never'},
               'D': {'Type': 'T', 'UpdateReplacePolicy': 'RetainExceptOnCreate'},
               'E': {'Type': 'T', 'Condition': 'Opn'}, 'F': {'Type': 'T', 'Condition': 'Open'}},
             'Outputs': {'O': {'Value': {'Ref': 'F'}, 'Export': {'Name': 'e'}},
               'P': {'Value': 1, 'Export': {'Name': 'e'}},
               'Q': {'Value': [1]}}}
            """,
            ["Stagee=a", "Other=b"]
        )
        let expected = """
            the template does not have these parameters: 'Stagee' (did you mean 'Stage'?), 'Other'
            these parameters need a value: 'Stage' (line 1), \
            'Url' (line 2; the value, not its key in Systems Manager), 'ssm:x'
            line 4: conditions depend on each other: 'X' -> 'Y' -> 'X'
            line 5: a condition or a rule cannot depend on the resource 'A'
            line 6: resources depend on each other: 'A' -> 'B' -> 'A'
            line 8: the resource 'Off' is needed here, but its condition 'Never' is false
            line 9: UpdateReplacePolicy must be one of Delete, Retain
            line 10: there is no condition 'Opn'; did you mean 'Open'?
            line 12: two outputs export 'e'
            line 13: the Value of the output 'Q' must be a string
            """
        #expect(found.joined(separator: "\n") == expected)
    }

    @Test func resourcesFollowTheirDependenciesAndConditions() throws {
        let text = """
            {'Parameters': {'Keep': {'Type': 'String'}}, 'Mappings': null,
             'Conditions': {'Keeps': {'Fn::And': [{'Fn::Equals': [true, {'Ref': 'Keep'}]}, {'Fn::Or': [false, true]}]}},
             'Resources': {'A': {'Type': 'T', 'Properties': null, 'Metadata': {'a': 1}},
               'B': {'Type': 'T', 'DependsOn': 'E', 'DeletionPolicy': {'Fn::If': ['Keeps', 'Retain', 'Delete']},
                 'Properties': {'Fn::If': ['Keeps', {'P': {'Fn::GetAtt': 'D.Arn'}}, {'Ref': 'AWS::NoValue'}]}},
               'C': {'Type': 'T', 'DeletionPolicy': 'RetainExceptOnCreate', 'UpdateReplacePolicy': 'Retain'},
               'D': {'Type': 'T', 'Condition': 'Keeps', 'Properties': {'P': {'Fn::ImportValue': 'shop-bus'}}},
               'E': {'Type': 'T'}},
             'Outputs': {'O': {'Condition': 'Keeps', 'Value': {'Ref': 'D'}, 'Description': 'd',
               'Export': {'Name': {'Fn::Sub': '${AWS::StackName}-d'}}}}}
            """
        let kept = try TemplateText.bind(text, ["Keep=true"])
        let lines = kept.resources.map {
            "\($0.logicalID) \($0.line) \($0.dependencies.joined()) \($0.deletionPolicy) \($0.updateReplacePolicy)"
        }
        let expected = [
            "A 3  delete delete", "D 7  delete delete", "E 8  delete delete", "B 4 ED retain delete",
            "C 6  retainExceptOnCreate retain",
        ]
        #expect(lines == expected)
        #expect(kept.references.map { "\($0.logicalID) \($0.attribute ?? "-") \($0.line)" } == ["D Arn 5", "D - 9"])
        #expect(kept.outputs.map { [$0.name, $0.exportName, $0.description] } == [["O", "shop-d", "d"]])
        #expect(kept.imports == ["shop-bus"] && kept.unsupported.isEmpty)

        let lean = try TemplateText.bind(text, ["Keep=false"])
        #expect(lean.resources.map(\.logicalID) == ["A", "E", "B", "C"])
        #expect(lean.resources.allSatisfy { $0.properties.members == [] && $0.deletionPolicy != .retain })
        #expect(lean.outputs.isEmpty && lean.imports.isEmpty && lean.references.isEmpty)
    }

    @Test func whatBusbarCannotHonourIsListedAndLeftOut() throws {
        let bound = try TemplateText.bind(
            """
            {'Transform': ['AWS::LanguageExtensions', 'Mine'],
             'Hooks': {},
             'Parameters': {'A': {'Type': 'String', 'Default': 'a', 'AllowedPattern': '(a)\\\\1'}},
             'Rules': {'R': {'Assertions': [{'Assert': {'Fn::Contains': [{'Fn::RefAll': 'T'}, 'a']}}]}},
             'Resources': {'Fn::ForEach::Queues': [],
               'B': {'Type': 'T', 'UpdatePolicy': {},
                 'DeletionPolicy': 'Snapshot',
                 'Properties': {'Kept': 1, 'Zone': [{'Ref': 'B'}, {'Fn::Select': [0, {'Fn::GetAZs': ''}]}],
                   'Fn::Transform': {'Name': 'AWS::Include'}}}},
             'Outputs': {'O': {'Value': {'Fn::Cidr': []}}}}
            """
        )
        #expect(bound.unsupported.map(\.line) == Array(1...10))
        #expect(
            bound.unsupported.contains { $0.message == "the property 'Zone' of 'B': 'Fn::GetAZs' is not supported" }
        )
        #expect(bound.resources.map { $0.properties.members?.map(\.key) } == [["Kept"]])
        #expect(bound.resources.first?.deletionPolicy == .retain && bound.outputs.isEmpty && bound.references.isEmpty)
    }

    @Test func skippedPropertiesNeedNothing() throws {
        let value = "[{'Fn::ImportValue': 'vpc'}, '{{resolve:ssm:subnet}}', {'Ref': 'Q'}]"
        let text = TemplateText.around(value)
        #expect(try TemplateText.mistakes(text).count == 2)
        var inputs = TemplateText.inputs([])
        inputs.withoutSkipped = { properties, id, _ in id == "R" ? TemplateNode(line: 1, .mapping([])) : properties }
        let bound = try StackTemplate(TemplateText.node(text)).bound(to: inputs)
        #expect(bound.references.isEmpty && bound.resources.first?.properties["P"] != nil)
    }

    @Test func theBoilerplateOfTheCDKVanishes() throws {
        let bound = try TemplateText.bind(
            """
            {'Resources': {'Q': {'Type': 'T'},
               'CDKMetadata': {'Type': 'AWS::CDK::Metadata', 'Properties': {'Analytics': 'v2'}, 'Condition': 'Has'}},
             'Conditions': {'Has': {'Fn::Or': [{'Fn::Equals': [{'Ref': 'AWS::Region'}, 'eu-west-1']}]}},
             'Parameters': {'BootstrapVersion': {'Type': 'AWS::SSM::Parameter::Value<String>', 'Default': '/v'}},
             'Rules': {'CheckBootstrapVersion': {'Assertions': [
               {'Assert': {'Fn::Not': [{'Fn::Contains': [['1', '2'], {'Ref': 'BootstrapVersion'}]}]}}]}}}
            """
        )
        #expect(bound.resources.map(\.logicalID) == ["Q"] && bound.parameters.isEmpty && bound.unsupported.isEmpty)
    }

    @Test func rulesCheckTheParameters() throws {
        let rules = """
            'Rules': {'Prod': {'RuleCondition': {'Fn::Equals': [{'Ref': 'Stage'}, 'prod']}, 'Assertions': [ \
            {'Assert': {'Fn::Contains': [{'Ref': 'Names'}, 'z']}, 'AssertDescription': 'needs z'}, \
            {'Assert': {'Fn::EachMemberEquals': [{'Ref': 'Names'}, 'z']}, 'AssertDescription': 'only z'}]}, \
            'Known': {'Assertions': [{'Assert': {'Fn::EachMemberIn': [{'Ref': 'Names'}, ['a', 'b', 'c', 'z']]}}]}},
            """
        let text = TemplateText.around("1", sections: rules)
        let cases: [[String]] = [
            [], ["Stage=prod", "Names=z,z"], ["Stage=prod", "Names=a,z"], ["Stage=prod", "Names=y"],
        ]
        let start = "line 1: the parameters violate the rule "
        let expected: [[String]] = [[], [], ["'Prod': only z"], ["'Prod': needs z", "'Prod': only z", "'Known'"]]
        #expect(try cases.map { try TemplateText.mistakes(text, $0) } == expected.map { $0.map { start + $0 } })
    }
}
