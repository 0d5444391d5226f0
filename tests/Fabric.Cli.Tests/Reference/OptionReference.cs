using Fabric.Agent.Options;

namespace Fabric.Cli.Tests;

internal static class OptionReference
{
    public static string Generate() => Markdown.Table(["option", "default", "description"], NodeOptionSpecs.All.Select(option => new[]
    {
        Markdown.Code($"{option.Flag} {option.Value}"),
        option.DefaultText is { } text ? Markdown.Text(text) : option.Default is { Length: > 0 } value ? Markdown.Code(value) : "none",
        Markdown.Text(option.Help),
    }));
}
