using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Fabric.Tidy;

/// <summary>Finds the words that Fabric writes into journals, logs and Kubernetes objects, in lower case.</summary>
internal static partial class PrintedWords
{
    /// <summary>The words of string literals, enum values, exception types, log categories and JSON fields.</summary>
    public static IEnumerable<string> OfCode(IEnumerable<string> sources)
    {
        var nodes = sources.SelectMany(source => CSharpSyntaxTree.ParseText(source).GetRoot().DescendantNodes()).ToList();
        return nodes.Select(PrintedText).OfType<string>().Concat(JsonFields(nodes)).SelectMany(Split);
    }

    public static IEnumerable<string> OfManifest(string yaml) => Split(YamlComment().Replace(yaml, ""));

    private static string? PrintedText(SyntaxNode node) => node switch
    {
        LiteralExpressionSyntax { Token.Value: string text } => text,
        InterpolatedStringTextSyntax text => text.TextToken.ValueText,
        EnumMemberDeclarationSyntax value => value.Identifier.Text,
        ClassDeclarationSyntax { Identifier.Text: var name } when name.EndsWith("Exception", StringComparison.Ordinal) => name,
        GenericNameSyntax { Identifier.Text: "ILogger" or "CreateLogger" or "GetLogger" } logger => $"{logger.TypeArgumentList}",
        // Exception types and log categories are printed with their namespace.
        BaseNamespaceDeclarationSyntax declaration => $"{declaration.Name}",
        _ => null,
    };

    /// <summary>The properties of every type that is reachable from a <c>JsonSerializable</c> attribute. Types are matched by their simple name.</summary>
    private static IEnumerable<string> JsonFields(List<SyntaxNode> nodes)
    {
        var types = nodes.OfType<TypeDeclarationSyntax>().ToLookup(type => type.Identifier.Text);
        var roots = nodes.OfType<AttributeSyntax>().Where(attribute => $"{attribute.Name}" is "JsonSerializable" or "JsonDerivedType");
        var pending = new Queue<SyntaxNode>(roots);
        var visited = new HashSet<string>();
        while (pending.TryDequeue(out var reference))
        {
            var names = reference.DescendantNodesAndSelf().OfType<SimpleNameSyntax>().Select(name => name.Identifier.Text);
            foreach (var (name, type) in names.Where(visited.Add).SelectMany(name => types[name]).SelectMany(SerializedProperties))
            {
                pending.Enqueue(type);
                yield return name;
            }
        }
    }

    private static IEnumerable<(string Name, TypeSyntax Type)> SerializedProperties(TypeDeclarationSyntax type)
    {
        foreach (var parameter in (type as RecordDeclarationSyntax)?.ParameterList?.Parameters ?? [])
            yield return (parameter.Identifier.Text, parameter.Type!);
        foreach (var property in type.Members.OfType<PropertyDeclarationSyntax>())
        {
            var isIgnored = property.AttributeLists.SelectMany(list => list.Attributes).Any(attribute => $"{attribute}" == "JsonIgnore");
            if (property.Modifiers.Any(SyntaxKind.PublicKeyword) && !property.Modifiers.Any(SyntaxKind.StaticKeyword) && !isIgnored)
                yield return (property.Identifier.Text, property.Type);
        }
    }

    /// <summary>Omits single letters, which redaction always keeps. A name such as <c>host-local</c> also counts as a whole.</summary>
    private static IEnumerable<string> Split(string text) =>
        Word().Matches(text).Concat(Compound().Matches(text)).Where(word => word.Length > 1).Select(word => word.Value.ToLowerInvariant());

    [GeneratedRegex(@"\b[a-z][a-z0-9]*([.-][a-z0-9]+)+\b")]
    private static partial Regex Compound();

    [GeneratedRegex(@"^\s*# .*$", RegexOptions.Multiline)]
    private static partial Regex YamlComment();

    [GeneratedRegex("[A-Z]+(?![a-z])|[A-Z]?[a-z]+")]
    private static partial Regex Word();
}
