using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Fabric.CommandLine.Commands;

namespace Fabric.CommandLine.Output;

/// <summary>Writes a result that the command computed itself, as one JSON document or as human-readable text.</summary>
public static class ResultPrinter
{
    public static async Task WriteAsync<T>(
        CommonOptions common, ParseResult parsed, T result, Func<JsonTypeInfo<T>> json, Action<T, TextOutput> write)
    {
        await using var output = StdoutStream.Buffered();
        if (common.IsJson(parsed))
            output.Write($"{JsonSerializer.Serialize(result, json())}\n");
        else
            write(result, output);
    }
}
