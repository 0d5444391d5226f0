namespace Fabric.Cilium;

/// <summary>Converts Cilium's configuration and objects. The result never allows, announces or translates more than the original.</summary>
internal static class CiliumConversion
{
    /// <summary>A converter does not throw for bad input: it leaves the object out, with a note.</summary>
    private static readonly Action<CiliumInput, ConversionOutput>[] s_converters =
    [
    ];

    public static ConversionOutput Run(CiliumInput input)
    {
        var output = new ConversionOutput();
        foreach (var convert in s_converters)
            convert(input, output);
        return output;
    }
}
