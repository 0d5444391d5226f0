using System.Text;
using Fabric.Messages;

namespace Fabric.CommandLine.Output;

/// <summary>The output of a command. All values are escaped (<see cref="Printable"/>), because tenants and DNS servers choose many of them.</summary>
/// <remarks>This is not a <see cref="TextWriter"/>, so that no method writes a string unchanged.</remarks>
public sealed class TextOutput(TextWriter writer) : IAsyncDisposable
{
    /// <summary>Unbuffered standard output. Commands of the CLI use <see cref="StdoutStream.Buffered"/>.</summary>
    public static TextOutput Stdout => new(Console.Out);

    /// <summary>Standard error. Commands of the CLI use <see cref="ProgressLine.WriteMessage"/>.</summary>
    public static TextOutput Stderr => new(Console.Error);

    /// <summary>Writes an interpolated string. Only its literal parts can begin a line.</summary>
    public void Write(EscapedText text) => writer.Write(text.ToString());

    /// <summary>Writes exactly one line.</summary>
    public void WriteLine(string line = "") => writer.Write($"{Printable.Escape(line)}\n");

    /// <summary>Writes JSON or YAML from a serializer. Its values stay the same for a parser.</summary>
    public void WriteDocument(string document) => writer.Write(Printable.EscapeDocument(document));

    /// <inheritdoc cref="WriteDocument(string)"/>
    public void WriteDocument(byte[] utf8) => WriteDocument(Encoding.UTF8.GetString(utf8));

    public Task FlushAsync(CancellationToken cancellationToken) => writer.FlushAsync(cancellationToken);

    public ValueTask DisposeAsync() => writer.DisposeAsync();
}
