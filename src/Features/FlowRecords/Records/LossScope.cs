using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;

namespace Fabric.FlowRecords;

/// <summary>The namespaces whose connections a loss concerns: hashes of up to two names, because losses are stored and archived as numbers.</summary>
/// <param name="Bits">0 if it may concern any namespace.</param>
public readonly record struct LossScope(long Bits)
{
    private const int HashBits = 24;

    private const long HashMask = (1 << HashBits) - 1;

    /// <summary>Takes the place of a hash.</summary>
    private const long NoNamespace = 1;

    public static LossScope Any => default;

    /// <param name="namespaces">Null if they are not known.</param>
    public static LossScope Of(IEnumerable<string>? namespaces) => namespaces?.Distinct().Select(HashOf).Order().ToArray() switch
    {
        [] => new(NoNamespace),
        [var only] => new(only),
        [var first, var second] => new(first << HashBits | second),
        _ => Any,
    };

    /// <summary>Matches the losses that may concern one of the namespaces.</summary>
    public static Predicate<LossScope> Involving(IEnumerable<string> namespaces)
    {
        var hashes = namespaces.Select(HashOf).ToHashSet();
        return scope => scope == Any || hashes.Contains(scope.Bits >> HashBits) || hashes.Contains(scope.Bits & HashMask);
    }

    private static long HashOf(string ns) =>
        Math.Max(NoNamespace + 1, BinaryPrimitives.ReadInt64LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes(ns))) & HashMask);
}
