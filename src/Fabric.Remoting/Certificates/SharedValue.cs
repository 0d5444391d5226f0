namespace Fabric.Remoting;

/// <summary>The content of an <see cref="ISharedRecord"/>, with its version for compare-and-set.</summary>
/// <param name="Version">Changes with every write; never 0.</param>
public sealed record SharedValue(long Version, ReadOnlyMemory<byte> Value);
