package recordgen

import (
	"strings"
	"sync"
)

// wordLiterals returns the vocabulary in the form in which it is written.
var wordLiterals = sync.OnceValue(func() (all []literal) {
	for _, word := range vocabulary {
		all = append(all, newLiteral(word))
	}
	return all
})

// vocabulary holds the words of {{words}}. Earlier words are drawn more often.
var vocabulary = strings.Fields(`
the for with and new black small set large white order blue pack case light home cable water red wireless kit steel
cotton kids green table holder cover mini bag box paper phone glass travel kitchen outdoor stand charger bottle chair
lamp leather garden winter summer coffee running shoes jacket shirt desk wooden organic portable electric digital
storage filter battery adapter speaker keyboard mouse monitor camera tripod backpack wallet watch band strap towel
blanket pillow sheet curtain mirror shelf basket candle frame poster notebook pencil marker folder tape glue scissors
knife spoon plate bowl mug kettle toaster blender grill pan pot lid tray rack brush soap shampoo cream lotion razor
vitamin protein snack tea honey pasta sauce pepper olive almond chocolate cookie puzzle game cards doll train robot
bike helmet lock pump tent stove rope boots gloves scarf hat socks belt dress jeans sweater hoodie shorts sandals
drill hammer wrench screw ladder paint roller hose seeds soil planter fence bench umbrella heater fan vacuum mop
printer ink router switch drive memory tablet laptop sleeve screen remote headphones microphone guitar piano strings
yoga mat weights racket ball net goggles leash collar treats litter aquarium stroller diaper wipes crib gift ribbon
return refund delivery late damaged missing wrong size color price quality great good poor fast slow again never
works broken easy difficult cheap sturdy soft heavy quiet bright warm comfortable replacement warranty discount
`)
